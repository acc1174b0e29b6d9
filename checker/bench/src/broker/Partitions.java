import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Usage: java Partitions HOST:PORT, with "PARTITIONS SECONDS" on standard input.
 *
 * <p>Writes a record to each partition of a new topic, then sends one record at a time to a consumer that long-polls
 * all of them. The maximum produce latency covers SECONDS; "begin" and "end" enclose its last quarter, for which the
 * records are counted.
 */
public final class Partitions {
    private static final byte[] VALUE = new byte[100];

    private Partitions() {
    }

    public static void main(String[] arguments) throws Exception {
        var input = new Scanner(System.in, StandardCharsets.UTF_8);
        int count = input.nextInt();
        long duration = Duration.ofSeconds(input.nextInt()).toNanos();
        String topic = "partitions-" + count;
        Records.create(arguments[0], topic, count);
        List<TopicPartition> partitions = IntStream.range(0, count).mapToObj(it -> new TopicPartition(topic, it)).toList();
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "linger.ms", 0, "batch.size", 1024);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
                var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            var writes = partitions.stream().map(it -> producer.send(new ProducerRecord<>(topic, it.partition(), null, VALUE)));
            for (var write : writes.toList()) {
                write.get();
            }
            consumer.assign(partitions);
            partitions.forEach(it -> consumer.seek(it, 1));
            long start = System.nanoTime();
            long slowest = 0;
            long records = 0;
            do {
                long sent = System.nanoTime();
                if (sent - start >= duration * 3 / 4 && records++ == 0) {
                    System.out.println("begin");
                }
                producer.send(new ProducerRecord<>(topic, 0, null, VALUE)).get();
                slowest = Math.max(slowest, System.nanoTime() - sent);
                if (consumer.poll(Duration.ofMinutes(1)).count() != 1) {
                    throw new IllegalStateException("the consumer did not receive exactly one record");
                }
            } while (records == 0 || System.nanoTime() - start < duration);
            System.out.println("end");
            System.out.printf("{\"records\":%d,\"max_produce_ms\":%s}%n", records, slowest / 1e6);
        }
    }
}
