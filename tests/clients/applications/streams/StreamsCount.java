import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.state.KeyValueStore;

/** Counts words with exactly_once_v2, through a repartition topic and RocksDB. Arguments: HOST:PORT CODEC. */
final class StreamsCount {
    private StreamsCount() {}

    public static void main(String[] args) {
        var config = new Properties();
        config.putAll(Security.addTo(Map.of("bootstrap.servers", args[0])));
        config.put("application.id", "streams");
        config.put("processing.guarantee", "exactly_once_v2");
        config.put("state.dir", "state");
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        config.put("producer.compression.type", args[1]);
        // Records reach the log well before their commit, so that a kill finds an open transaction.
        config.put("producer.linger.ms", "20");
        config.put("commit.interval.ms", "500");
        // A static member replaces its killed predecessor without waiting for the session timeout.
        config.put("main.consumer.group.instance.id", "only");

        var streams = new KafkaStreams(topology(), config);
        streams.setGlobalStateRestoreListener(new PrintRestored());
        streams.setStateListener((state, previous) -> {
            if (state == KafkaStreams.State.ERROR) {
                System.exit(1);
            }
        });
        streams.start();
    }

    private static Topology topology() {
        var store = Materialized.<String, Long, KeyValueStore<Bytes, byte[]>>as("counts")
            // One changelog record and one output record for each input record.
            .withCachingDisabled()
            .withLoggingEnabled(Map.of("segment.ms", "500", "min.cleanable.dirty.ratio", "0.01"));
        var builder = new StreamsBuilder();
        builder.<String, String>stream("input")
            .groupBy((key, line) -> line.split(" ")[0])
            .count(store)
            .toStream()
            .mapValues((word, count) -> word + " " + count)
            .to("output");
        return builder.build();
    }

    /** Prints "restored PARTITION RECORDS" for the test. */
    private static final class PrintRestored implements StateRestoreListener {
        @Override
        public void onRestoreStart(TopicPartition changelog, String store, long start, long end) {}

        @Override
        public void onBatchRestored(TopicPartition changelog, String store, long end, long records) {}

        @Override
        public void onRestoreEnd(TopicPartition changelog, String store, long records) {
            System.out.println("restored " + changelog.partition() + " " + records);
        }
    }
}
