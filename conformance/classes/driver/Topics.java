import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.common.metadata.PartitionRecord;
import org.apache.kafka.common.metadata.RegisterBrokerRecord;
import org.apache.kafka.common.metadata.TopicRecord;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.server.common.MetadataVersion;

/** Kafka's metadata cache, with the partitions p0 to p2. Nothing connects to the addresses of their leaders. */
final class Topics {
    static final List<TopicPartition> PARTITIONS =
        List.of(new TopicPartition("a", 0), new TopicPartition("b", 0), new TopicPartition("a", 1));

    final KRaftMetadataCache cache = new KRaftMetadataCache(0, () -> KRaftVersion.KRAFT_VERSION_0);
    short transactionVersion;
    /** Otherwise each partition has its own leader, and so each marker its own request. */
    boolean hasOneLeader;
    private final Map<List<Object>, MetadataImage> images = new HashMap<>();

    /** The last word of an input may name a fault of the metadata. */
    void update(String word) {
        String fault = List.of("topic-deleted", "no-leader", "leader-offline").contains(word) ? word : "";
        cache.setImage(images.computeIfAbsent(List.of(transactionVersion, hasOneLeader, fault), key -> image(fault)));
    }

    private MetadataImage image(String fault) {
        var delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
        short latest = MetadataVersion.latestProduction().featureLevel();
        delta.replay(new FeatureLevelRecord().setName(MetadataVersion.FEATURE_NAME).setFeatureLevel(latest));
        delta.replay(new FeatureLevelRecord().setName("transaction.version").setFeatureLevel(transactionVersion));
        for (int index = 0; index < PARTITIONS.size(); index++) {
            var broker = new RegisterBrokerRecord().setBrokerId(index).setFenced(false);
            if (!fault.equals("leader-offline")) {
                broker.endPoints().add(new RegisterBrokerRecord.BrokerEndpoint().setName("PLAINTEXT").setHost("127.0.0.1"));
            }
            delta.replay(broker);
            if (fault.equals("topic-deleted")) {
                continue;
            }
            var partition = PARTITIONS.get(index);
            var topicId = new Uuid(1, partition.topic().hashCode());
            if (partition.partition() == 0) {
                delta.replay(new TopicRecord().setName(partition.topic()).setTopicId(topicId));
            }
            var replicas = List.of(hasOneLeader ? 0 : index);
            delta.replay(new PartitionRecord().setTopicId(topicId).setPartitionId(partition.partition()).setReplicas(replicas)
                .setIsr(replicas).setLeader(fault.equals("no-leader") ? -1 : replicas.get(0)));
        }
        return delta.apply(MetadataProvenance.EMPTY);
    }

    /** Parses `p0,p2`. */
    static List<TopicPartition> parse(String names) {
        return Stream.of(names.split(",")).map(name -> PARTITIONS.get(name.charAt(1) - '0')).toList();
    }

    static Stream<TopicPartition> of(String topic, List<Integer> indexes) {
        return indexes.stream().map(index -> new TopicPartition(topic, index));
    }

    static String describe(Stream<TopicPartition> partitions) {
        var names = partitions.map(it -> PARTITIONS.contains(it) ? "p" + PARTITIONS.indexOf(it) : it.toString());
        return " partitions={" + String.join(",", names.sorted().toList()) + "}";
    }
}
