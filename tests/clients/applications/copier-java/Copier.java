import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Copies "input" to "output" exactly once, unless the argument names a bug to plant. */
final class Copier {
    private enum Bug { NONE, OFFSETS_FIRST, TWO_TRANSACTIONS, NO_GROUP_FENCING }

    private static final String BOOTSTRAP = System.getenv("KAFKA_BOOTSTRAP_SERVERS");

    private final Bug bug;
    private final KafkaConsumer<String, String> consumer = new KafkaConsumer<>(
        Map.of("bootstrap.servers", BOOTSTRAP, "group.id", "copier", "isolation.level", "read_committed",
            "enable.auto.commit", "false", "auto.offset.reset", "earliest"),
        new StringDeserializer(), new StringDeserializer());
    // KIP-447: the group fences zombies, so the ID only has to be unique.
    private final KafkaProducer<String, String> producer = new KafkaProducer<>(
        Map.of("bootstrap.servers", BOOTSTRAP, "transactional.id", "copier-" + UUID.randomUUID()),
        new StringSerializer(), new StringSerializer());

    private Copier(Bug bug) {
        this.bug = bug;
    }

    public static void main(String[] args) {
        new Copier(args.length == 0 ? Bug.NONE : Bug.valueOf(args[0].replace('-', '_').toUpperCase(Locale.ROOT))).run();
    }

    private void run() {
        producer.initTransactions();
        // Metadata taken before subscribing has no generation, so the coordinator accepts it from a zombie.
        var anonymous = consumer.groupMetadata();
        consumer.subscribe(List.of("input"));
        while (true) {
            var records = consumer.poll(Duration.ofSeconds(1));
            if (records.isEmpty()) {
                continue;
            }
            try {
                producer.beginTransaction();
                if (bug == Bug.OFFSETS_FIRST) {
                    consumer.commitSync();
                    send(records);
                } else {
                    send(records);
                    var member = bug == Bug.NO_GROUP_FENCING ? anonymous : consumer.groupMetadata();
                    producer.sendOffsetsToTransaction(records.nextOffsets(), member);
                }
                producer.commitTransaction();
            } catch (KafkaException error) {
                error.printStackTrace();
                // After a fatal error or a commit timeout this throws too, and the process exits.
                producer.abortTransaction();
                rewind();
            }
        }
    }

    private void send(ConsumerRecords<String, String> records) {
        for (var record : records) {
            producer.send(new ProducerRecord<>("output", record.key(), record.value()));
        }
        producer.flush();
        if (bug == Bug.TWO_TRANSACTIONS) {
            producer.commitTransaction();
            producer.beginTransaction();
        }
    }

    private void rewind() {
        var committed = consumer.committed(consumer.assignment());
        for (var partition : consumer.assignment()) {
            if (committed.get(partition) == null) {
                consumer.seekToBeginning(List.of(partition));
            } else {
                consumer.seek(partition, committed.get(partition));
            }
        }
    }
}
