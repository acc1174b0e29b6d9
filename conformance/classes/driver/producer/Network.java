import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.ApiVersions;
import org.apache.kafka.clients.ClientRequest;
import org.apache.kafka.clients.ClientResponse;
import org.apache.kafka.clients.LeastLoadedNode;
import org.apache.kafka.clients.NodeApiVersions;
import org.apache.kafka.clients.RequestCompletionHandler;
import org.apache.kafka.clients.producer.internals.ProducerMetadata;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.internals.ClusterResourceListeners;
import org.apache.kafka.common.message.ApiVersionsResponseData.FinalizedFeatureKey;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseBroker;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.MetadataResponse;

/** The producer's connections, with the requests that await a response. Nothing connects to their addresses. */
final class Network implements Reflection.Handler {
    record Request(ClientRequest envelope, AbstractRequest body, List<Cluster.Batch> batches, String text) {}

    static final String TOPIC = "topic";
    /** Broker 0 has the coordinators. */
    static final Node COORDINATOR = new Node(0, "127.0.0.1", 0);
    private static final Map<Integer, ProducerMetadata> METADATA = new HashMap<>();
    private static final Map<Integer, NodeApiVersions> VERSIONS = new HashMap<>();

    final Clock clock = new Clock();
    final ApiVersions versions = new ApiVersions();
    final ProducerMetadata metadata;
    /** Oldest first. */
    final List<Request> outstanding = new ArrayList<>();
    /** Whether the partition leaders refuse connections, until the sender has noticed. */
    boolean isUnreachable;
    boolean hasRefused;
    private int correlationId;

    Network(int brokers) {
        metadata = METADATA.computeIfAbsent(brokers, Network::metadata);
    }

    private static ProducerMetadata metadata(int brokers) {
        var data = new MetadataResponseData();
        var topic = new MetadataResponseTopic().setName(TOPIC).setTopicId(new Uuid(1, 7));
        for (int broker = 0; broker < brokers; broker++) {
            data.brokers().add(new MetadataResponseBroker().setNodeId(broker).setHost(COORDINATOR.host()));
        }
        for (int partition = 0; partition < 2; partition++) {
            int leader = (partition + 1) % brokers;
            topic.partitions().add(new MetadataResponsePartition().setPartitionIndex(partition).setLeaderId(leader));
        }
        data.topics().add(topic);
        long never = Long.MAX_VALUE / 2;
        var metadata = (ProducerMetadata) Reflection.call(ProducerMetadata.class, "new", 0L, 0L, never, never, Client.NO_LOG,
            new ClusterResourceListeners(), new Clock());
        metadata.add(TOPIC, 0);
        metadata.updateWithCurrentRequestVersion(new MetadataResponse(data, (short) 12), false, 0);
        return metadata;
    }

    void advertise(int transactionVersion) {
        versions.update(COORDINATOR.idString(), VERSIONS.computeIfAbsent(transactionVersion, level -> {
            var feature = new FinalizedFeatureKey().setName("transaction.version").setMaxVersionLevel(level.shortValue());
            return new NodeApiVersions(NodeApiVersions.create().allSupportedApiVersions().values(), List.of(), List.of(feature),
                level);
        }));
    }

    /** The outstanding requests of one connection. Its broker responds to them in order. */
    List<Request> sentTo(String broker) {
        var requests = new ArrayList<>(outstanding);
        requests.removeIf(request -> !request.envelope.destination().equals(broker));
        return requests;
    }

    /** Without a response, the connection has closed. */
    void complete(Request request, AbstractResponse response) {
        outstanding.removeIf(other -> other == request);
        new ClientResponse(request.envelope.makeHeader(request.body.version()), request.envelope.callback(),
            request.envelope.destination(), clock.now, clock.now, response == null, null, null, response).onComplete();
    }

    @Override
    public Object handle(String method, Class<?> returnType, Object[] arguments) {
        return switch (method) {
            case "isReady", "active" -> true;
            case "ready" -> {
                hasRefused |= isUnreachable;
                yield !isUnreachable;
            }
            case "connectionFailed" -> false;
            case "pollDelayMs", "connectionDelay" -> 0L;
            case "inFlightRequestCount" -> outstanding.size();
            case "poll" -> List.of();
            case "wakeup", "authenticationException" -> null;
            case "leastLoadedNode" -> new LeastLoadedNode(COORDINATOR, true);
            case "newClientRequest" -> new ClientRequest((String) arguments[0], (AbstractRequest.Builder<?>) arguments[1],
                correlationId++, "", clock.now, true, (int) arguments[4], (RequestCompletionHandler) arguments[5]);
            case "send" -> {
                var body = ((ClientRequest) arguments[0]).requestBuilder().build();
                var batches = Cluster.batches(body);
                yield outstanding.add(new Request((ClientRequest) arguments[0], body, batches, Cluster.describe(body, batches)));
            }
            default -> throw Reflection.unsupported("the producer calls " + method + ", which has no stub");
        };
    }
}
