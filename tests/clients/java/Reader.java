import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Reads a whole topic from its beginning, in no group. */
final class Reader implements AutoCloseable {
    private final KafkaConsumer<String, String> consumer;
    private final List<String> ahead = new ArrayList<>();

    Reader(String bootstrap, String topic, String isolation) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrap, "isolation.level", isolation, "auto.offset.reset", "earliest",
            "fetch.max.wait.ms", 100);
        consumer = new KafkaConsumer<>(Security.addTo(settings), new StringDeserializer(), new StringDeserializer());
        var partitions = consumer.partitionsFor(topic).stream();
        consumer.assign(partitions.map(it -> new TopicPartition(topic, it.partition())).toList());
    }

    /** Skips the existing records. */
    void skip() {
        consumer.seekToEnd(consumer.assignment());
        consumer.assignment().forEach(consumer::position);
    }

    /** The next values. A record that should be hidden displaces an expected one. */
    List<String> take(int count) {
        while (ahead.size() < count) {
            poll(100);
        }
        var taken = List.copyOf(ahead.subList(0, count));
        ahead.subList(0, count).clear();
        return taken;
    }

    /** Any further values that arrive within half a second. */
    List<String> rest() {
        long end = System.nanoTime() + 500_000_000;
        while (System.nanoTime() < end) {
            poll(100);
        }
        return take(ahead.size());
    }

    private void poll(int ms) {
        consumer.poll(Duration.ofMillis(ms)).forEach(record -> ahead.add(record.value()));
    }

    @Override
    public void close() {
        consumer.close();
    }
}
