import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Prints a topic's committed values, one per line. Arguments: HOST:PORT TOPIC follow|to-end. */
final class Committed {
    private Committed() {}

    public static void main(String[] args) {
        var topic = args[1];
        var follow = args[2].equals("follow");
        Map<String, Object> config = Security.addTo(Map.of(
            "bootstrap.servers", args[0],
            "isolation.level", "read_committed",
            // A log that shrinks in a crash must fail the test.
            "auto.offset.reset", "none"));
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            var partitions = consumer.partitionsFor(topic).stream()
                .map(info -> new TopicPartition(topic, info.partition()))
                .toList();
            consumer.assign(partitions);
            partitions.forEach(partition -> consumer.seek(partition, 0));
            var ends = consumer.endOffsets(partitions);
            while (follow || partitions.stream().anyMatch(it -> consumer.position(it) < ends.get(it))) {
                consumer.poll(Duration.ofMillis(200)).forEach(record -> System.out.println(record.value()));
            }
        }
    }
}
