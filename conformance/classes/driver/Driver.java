import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.stream.Stream;
import kafka.coordinator.transaction.TransactionCoordinator;
import kafka.coordinator.transaction.TransactionMarkerChannelManager;
import kafka.coordinator.transaction.TransactionStateManager;
import kafka.server.KafkaConfig;
import kafka.server.ReplicaManager;
import org.apache.kafka.clients.ClientResponse;
import org.apache.kafka.clients.NetworkClient;
import org.apache.kafka.clients.RequestCompletionHandler;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.AddPartitionsToTxnResponseData.AddPartitionsToTxnResult;
import org.apache.kafka.common.message.WriteTxnMarkersRequestData.WritableTxnMarker;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AddPartitionsToTxnResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.TransactionResult;
import org.apache.kafka.common.requests.WriteTxnMarkersRequest;
import org.apache.kafka.common.requests.WriteTxnMarkersResponse;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.common.utils.internals.ProducerIdAndEpoch;
import org.apache.kafka.coordinator.transaction.InitProducerIdResult;
import org.apache.kafka.coordinator.transaction.ProducerIdManager;
import org.apache.kafka.coordinator.transaction.TransactionConfig;
import org.apache.kafka.coordinator.transaction.generated.TransactionLogValue;
import org.apache.kafka.server.common.RequestLocal;
import org.apache.kafka.server.common.TransactionVersion;
import org.apache.kafka.server.partition.PartitionListener;
import org.apache.kafka.server.util.Scheduler;
import scala.Function1;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;
import scala.runtime.BoxedUnit;

/** Applies inputs to Kafka's coordinator, on one thread. src/kafka.rs describes the lines, and src/input.rs the inputs. */
public final class Driver implements Runnable {
    private record Marker(long producerId, int leader, RequestCompletionHandler handler) {}

    private static final String ID = "id";
    private static final TopicPartition LOG_PARTITION = new TopicPartition("__transaction_state", 0);
    /** No address is bound or contacted. */
    private static final KafkaConfig BROKER_CONFIG = new KafkaConfig(Map.of("process.roles", "broker", "node.id", "0",
        "controller.listener.names", "CONTROLLER", "controller.quorum.voters", "1@127.0.0.1:0"), false);
    /** Kafka's default ID expiration and maximum timeout. The other values have no effect here. */
    private static final TransactionConfig CONFIG = (TransactionConfig) Reflection.call(TransactionConfig.class, "new",
        604_800_000, 900_000, 1, (short) 1, 1, 1, 1, 1, 1, false, 1);

    private final Clock clock = new Clock();
    private final Topics topics = new Topics();
    private final Broker broker = new Broker();
    private final ReplicaManager replicas = Reflection.stub(ReplicaManager.class, broker);
    private final NetworkClient network = Reflection.stub(NetworkClient.class, broker);
    private final Metrics metrics = new Metrics();
    private final List<Marker> markers = new ArrayList<>();
    private TransactionStateManager stateManager;
    private TransactionMarkerChannelManager channel;
    private TransactionCoordinator coordinator;

    @Override
    public void run() {
        var out = System.out;
        System.setOut(System.err);
        out.println("ready\t" + TransactionCoordinator.class.getProtectionDomain().getCodeSource().getLocation().getPath()
            + "\t" + String.join(" ", Stream.of(Errors.values()).map(Errors::name).toList()));
        new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split("\t"))
            .forEach(parts -> out.println(tryEach(parts[0].split(";"), parts[1].split(";"))));
    }

    /** Replays the path whenever an input has changed something. Restoring fields instead would lose queues and callbacks. */
    private String tryEach(String[] path, String[] inputs) {
        var results = new StringJoiner("\t");
        String before = null;
        for (String input : inputs) {
            if (before == null) {
                Stream.of(path).forEach(this::step);
                before = internalState() + describe();
            }
            String exception = step(input);
            String after = internalState();
            String state = describe();
            broker.output.add("state " + state);
            broker.output.sort(null);
            results.add(String.join(";", broker.output)).add(after).add(exception);
            boolean isRequestOrTimer = input.contains("/") || input.contains("-scan ");
            if (!before.equals(after + state) || !isRequestOrTimer) {
                before = null;
            }
        }
        return results.toString();
    }

    /** Returns the exception, if Kafka throws one. */
    private String step(String input) {
        var words = List.of(input.split(" "));
        broker.beginStep(words.get(words.size() - 1));
        topics.update(words.get(words.size() - 1));
        clock.now = Long.parseLong(words.get(0));
        broker.nextProducerId = Long.parseLong(words.get(1));
        String verb = words.get(2);
        String exception = "";
        try {
            apply(verb, words.subList(3, words.size()));
        } catch (RuntimeException e) {
            if (verb.equals("start") || e instanceof ClassCastException) {
                throw e;
            }
            exception = e.toString().replaceAll("\\s", " ");
            // KafkaApis responds to a request, whose name is capitalized. Other threads only log the exception.
            if (Character.isUpperCase(verb.charAt(0))) {
                respond(Errors.forException(e), -1L, -1);
            }
        }
        topics.update("");
        sendMarkers();
        return exception;
    }

    private void apply(String verb, List<String> words) {
        String[] pair = (!words.isEmpty() && words.get(0).contains("/") ? words.get(0) : "-1/-1").split("/");
        var producer = new ProducerIdAndEpoch(Long.parseLong(pair[0]), Short.parseShort(pair[1]));
        var version = words.contains("tv2") ? TransactionVersion.TV_2 : TransactionVersion.TV_0;
        switch (verb) {
            case "start" -> start(producer, words.get(1), number(words.get(2)), words.contains("one-leader"));
            case "upgrade" -> topics.transactionVersion = 2;
            case "InitProducerId" -> Reflection.call(coordinator, "handleInitProducerId", ID, number(words.get(1)), false, false,
                Option.apply(producer.isValid() ? producer : null), RequestLocal.noCaching(),
                (Function1<InitProducerIdResult, ?>) it -> respond(it.error(), it.producerId(), it.producerEpoch()));
            case "AddPartitionsToTxn" -> {
                var partitions = new LinkedHashSet<>(Topics.parse(words.get(1)));
                Function1<Object, ?> callback = result -> result instanceof AddPartitionsToTxnResult verified
                    ? respondForEach(partitions, verified) : respond((Errors) result, -1L, -1);
                Reflection.call(coordinator,
                    words.contains("verify-only") ? "handleVerifyPartitionsInTransaction" : "handleAddPartitionsToTransaction",
                    ID, producer.producerId, producer.epoch, callback, partitions, CollectionConverters.asScala(partitions),
                    version, RequestLocal.noCaching());
            }
            case "EndTxn" -> coordinator.handleEndTransaction(ID, producer.producerId, producer.epoch,
                TransactionResult.forId(words.contains("commit")), version, this::respond, RequestLocal.noCaching());
            case "append-result", "stale-append-result" -> {
                var append = broker.appends.remove(number(words.get(0)));
                if (verb.equals("append-result") && words.contains("NONE")) {
                    broker.log.add(append.record());
                }
                broker.isLeader &= !verb.equals("append-result") || !words.contains("NOT_LEADER_OR_FOLLOWER");
                append.callback().accept(Errors.valueOf(words.get(1)));
            }
            case "marker-result", "stale-marker-result" ->
                completeMarker(markers.remove(number(words.get(0))), Topics.parse(words.get(1)), words.get(2).split(","));
            case "timeout-scan" -> broker.timers.get("transaction-abort").run();
            case "expiration-scan" -> broker.timers.get("transactionalId-expiration").run();
            case "elect", "resign" -> {
                if (words.contains("append-survives")) {
                    broker.appends.forEach(append -> broker.log.add(append.record()));
                }
                broker.isLeader = verb.equals("elect");
                broker.leaderEpoch++;
                if (broker.isLeader) {
                    coordinator.onElection(0, broker.leaderEpoch);
                } else {
                    coordinator.onResignation(0, Option.apply(words.contains("replica-deleted") ? null : broker.leaderEpoch));
                    load();
                }
            }
            case "load" -> load();
            default -> throw Reflection.unsupported("unknown input " + verb);
        }
    }

    /** The number in `#1` or `timeout=1`. */
    private static int number(String word) {
        return Integer.parseInt(word.substring(Math.max(0, word.indexOf('=')) + 1));
    }

    /** The initial state is a log record, so that only Kafka's loader builds its objects. */
    private void start(ProducerIdAndEpoch producer, String version, int timeout, boolean hasOneLeader) {
        Stream.of(broker.log, broker.appends, broker.loads, broker.listeners, markers).forEach(List::clear);
        topics.transactionVersion = Short.parseShort(version.substring(2));
        topics.hasOneLeader = hasOneLeader;
        topics.update("");
        if (producer.isValid()) {
            var value = new TransactionLogValue().setProducerId(producer.producerId).setPreviousProducerId(producer.producerId)
                .setProducerEpoch(producer.epoch).setTransactionTimeoutMs(timeout).setTransactionStartTimestampMs(-1);
            broker.log.add(Log.record(ID, value));
        }
        var scheduler = Reflection.stub(Scheduler.class, broker);
        stateManager = new TransactionStateManager(0, scheduler, replicas, topics.cache, CONFIG, clock, metrics);
        channel = new TransactionMarkerChannelManager(BROKER_CONFIG, topics.cache, network, stateManager, clock) {
            @Override
            public void start() {}
        };
        coordinator = new TransactionCoordinator(CONFIG, scheduler, () -> Reflection.stub(ProducerIdManager.class, broker),
            stateManager, channel, clock, new LogContext());
        coordinator.startup(() -> 1, true);
        broker.isLeader = true;
        broker.leaderEpoch = 0;
        coordinator.onElection(0, 0);
        load();
        if (!broker.timers.keySet().equals(Set.of("transaction-abort", "transactionalId-expiration"))) {
            throw Reflection.unsupported("unknown timers: " + broker.timers.keySet());
        }
        // The loader catches even a LinkageError.
        if (producer.isValid() && coordinator.handleDescribeTransactions(ID).errorCode() != 0) {
            throw Reflection.unsupported("the coordinator did not load its log");
        }
    }

    private void load() {
        for (Object listener : List.copyOf(broker.listeners)) {
            ((PartitionListener) listener).onHighWatermarkUpdated(LOG_PARTITION, broker.view().highWatermark);
        }
        var due = List.copyOf(broker.loads);
        broker.loads.clear();
        due.forEach(Runnable::run);
    }

    private BoxedUnit respond(Errors error, Object producerId, Object epoch) {
        broker.output.add("response " + error.name() + (producerId.equals(-1L) ? "" : " producer=" + producerId + "/" + epoch));
        return BoxedUnit.UNIT;
    }

    private BoxedUnit respondForEach(Set<TopicPartition> partitions, AddPartitionsToTxnResult result) {
        var errors = AddPartitionsToTxnResponse.errorsForTransaction(result.topicResults());
        var names = partitions.stream().map(partition -> errors.containsKey(partition) ? errors.get(partition).name() : "absent");
        broker.output.add("response " + String.join(",", names.toList()));
        return BoxedUnit.UNIT;
    }

    private void sendMarkers() {
        int earlier = markers.size();
        for (var sent : channel.generateRequests()) {
            var request = (WriteTxnMarkersRequest) sent.request.build();
            for (WritableTxnMarker marker : request.data().markers()) {
                // KIP-1228 added the field.
                int version = request.version() < 2 ? 0 : ((Number) Reflection.call(marker, "transactionVersion")).intValue();
                var partitions = marker.topics().stream().flatMap(topic -> Topics.of(topic.name(), topic.partitionIndexes()));
                markers.add(new Marker(marker.producerId(), sent.destination.id(), sent.handler));
                broker.output.add("marker " + (marker.transactionResult() ? "commit" : "abort") + Topics.describe(partitions)
                    + " producer=" + marker.producerId() + "/" + marker.producerEpoch()
                    + " coordinator_epoch=" + marker.coordinatorEpoch() + " version=tv" + Math.max(1, version));
            }
        }
        if (markers.size() > earlier && !broker.isSenderAwake) {
            broker.output.add("thread sleeps: nothing wakes the sender of the markers");
        }
        markers.subList(earlier, markers.size()).sort(Comparator.comparingInt(Marker::leader));
    }

    /** A result in lower case is a disconnect, after which the coordinator looks up the leader again. */
    private static void completeMarker(Marker marker, List<TopicPartition> partitions, String[] results) {
        WriteTxnMarkersResponse response = null;
        if (Character.isUpperCase(results[0].charAt(0))) {
            var errors = new HashMap<TopicPartition, Errors>();
            partitions.forEach(partition -> errors.put(partition, Errors.valueOf(results[errors.size()])));
            response = new WriteTxnMarkersResponse(Map.of(marker.producerId(), errors));
        }
        var header = new RequestHeader(ApiKeys.WRITE_TXN_MARKERS, (short) 1, "", 0);
        marker.handler().onComplete(new ClientResponse(header, null, "", 0, 0, response == null, null, null, response));
    }

    private String describe() {
        var found = coordinator.handleDescribeTransactions(ID);
        if (found.errorCode() != 0) {
            return Errors.forCode(found.errorCode()).name();
        }
        String state = found.transactionState();
        var partitions = found.topics().stream().flatMap(topic -> Topics.of(topic.topic(), topic.partitions()));
        // While it writes markers, Kafka removes each acknowledged partition, and the model does not.
        return state + " producer=" + found.producerId() + "/" + found.producerEpoch()
            + (state.startsWith("Prepare") ? "" : Topics.describe(partitions))
            + (state.equals("Ongoing") ? " deadline=" + (found.transactionStartTimeMs() + found.transactionTimeoutMs()) : "");
    }

    /** The time of the last update, and the other fields. They are not compared, but tell states apart. */
    private String internalState() {
        var cached = stateManager.getTransactionState(ID).toOption();
        var metadata = cached.isEmpty() || cached.get().isEmpty() ? null : cached.get().get().transactionMetadata();
        return (metadata == null ? "\t" : metadata.txnLastUpdateTimestamp() + "\t" + Reflection.fields(metadata))
            + channel.numTxnsWithPendingMarkers() + " " + broker.appends.size() + " " + markers.size()
            + " " + broker.listeners.size();
    }
}
