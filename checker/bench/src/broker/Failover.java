import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;

/**
 * java Failover NAME: for each line of bootstrap servers on stdin, commits a record to every partition of topic NAME.
 * Each cluster keeps its producer, whose transactional ID is also NAME, until a transaction fails.
 */
public final class Failover {
    private static final int MAX_FAILURES = 3;
    private static final Map<String, KafkaProducer<byte[], byte[]>> PRODUCERS = new HashMap<>();

    private Failover() {}

    public static void main(String[] arguments) throws Exception {
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            System.out.println("begin");
            System.out.println("end\n{\"failed\":" + commit(line, arguments[0]) + "}");
        }
    }

    /** Returns the number of failed attempts. */
    private static int commit(String servers, String name) {
        for (int failed = 0; failed < MAX_FAILURES; failed++) {
            var producer = PRODUCERS.computeIfAbsent(servers,
                it -> Commits.producer(Map.of("bootstrap.servers", it), name));
            try {
                producer.beginTransaction();
                for (var partition : producer.partitionsFor(name)) {
                    producer.send(new ProducerRecord<>(name, partition.partition(), null, Commits.VALUE));
                }
                producer.commitTransaction();
                return failed;
            } catch (KafkaException problem) {
                System.err.println(servers + ": " + problem);
                PRODUCERS.remove(servers).close(Duration.ZERO);
            }
        }
        throw new IllegalStateException("transactions keep failing on " + servers);
    }
}
