import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Prints a topic at read_committed, one record per line: Unix time in milliseconds, partition, offset and value. Arguments:
 * HOST:PORT TOPIC [follow]. With "follow" it continues until stdin closes.
 */
public final class Dump {
    private static volatile boolean stopping;

    private Dump() {}

    public static void main(String[] arguments) {
        boolean follows = arguments.length > 2;
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0], "isolation.level", "read_committed", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            String topic = arguments[1];
            var partitions = consumer.partitionsFor(topic).stream();
            consumer.assign(partitions.map(it -> new TopicPartition(topic, it.partition())).toList());
            if (follows) {
                var listener = new Thread(Dump::stopWithInput);
                listener.setDaemon(true);
                listener.start();
                while (!stopping) {
                    print(consumer);
                }
                return;
            }
            var ends = consumer.endOffsets(consumer.assignment());
            while (ends.entrySet().stream().anyMatch(end -> consumer.position(end.getKey()) < end.getValue())) {
                print(consumer);
            }
        }
    }

    private static void print(KafkaConsumer<String, String> consumer) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
            System.out.printf(
                "%d %d %d %s%n", System.currentTimeMillis(), record.partition(), record.offset(), record.value());
        }
    }

    private static void stopWithInput() {
        try {
            System.in.transferTo(OutputStream.nullOutputStream());
        } catch (IOException unreadable) {
            // A read error counts as EOF.
        }
        stopping = true;
    }
}
