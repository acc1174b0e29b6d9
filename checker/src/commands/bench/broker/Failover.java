import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * java Failover NAME: for each line of bootstrap servers on stdin, commits a record to every partition of topic NAME.
 * Each cluster keeps its producer, whose transactional ID is also NAME. A failed transaction ends the program.
 */
public final class Failover {
    private Failover() {}

    public static void main(String[] arguments) throws Exception {
        String name = arguments[0];
        var producers = new HashMap<String, KafkaProducer<byte[], byte[]>>();
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            var producer = producers.computeIfAbsent(line,
                servers -> Commits.producer(Map.of("bootstrap.servers", servers), name));
            System.out.println("begin");
            producer.beginTransaction();
            for (var partition : producer.partitionsFor(name)) {
                producer.send(new ProducerRecord<>(name, partition.partition(), null, Commits.VALUE));
            }
            producer.commitTransaction();
            System.out.println("end\n{}");
        }
    }
}
