import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.StringSerializer;

/** What the steps need of a cluster: topics, transactional ids and groups of their own, and clients. */
record Cluster(String bootstrap, String prefix) {
    Cluster(String bootstrap) {
        this(bootstrap, HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextInt()) + "-");
    }

    /** Makes the name unique to this run. */
    String own(String name) {
        return prefix + name;
    }

    /** Creates a topic and returns its full name. */
    String topic(String name, int partitions) throws Exception {
        create(own(name), partitions);
        return own(name);
    }

    /** Creates a topic of exactly this name where there is none. */
    void topicUnlessThere(String name, int partitions) throws Exception {
        try {
            create(name, partitions);
        } catch (ExecutionException problem) {
            if (!(problem.getCause() instanceof TopicExistsException)) {
                throw problem;
            }
        }
    }

    private void create(String name, int partitions) throws Exception {
        try (var admin = Admin.create(Security.addTo(Map.of("bootstrap.servers", bootstrap)))) {
            admin.createTopics(List.of(new NewTopic(name, partitions, (short) 1))).all().get();
        }
    }

    KafkaProducer<String, String> plainProducer() {
        return new KafkaProducer<>(
            Security.addTo(Map.of("bootstrap.servers", bootstrap)), new StringSerializer(), new StringSerializer());
    }

    KafkaProducer<String, String> producer(String id) {
        return producer(id, 30_000);
    }

    /** A transactional producer, initialised. */
    KafkaProducer<String, String> producer(String id, int timeoutMs) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrap,
            "transactional.id", own(id),
            "transaction.timeout.ms", timeoutMs,
            "max.block.ms", 15_000);
        var producer = new KafkaProducer<>(Security.addTo(settings), new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    Reader reader(String topic, String isolation) {
        return new Reader(bootstrap, topic, isolation);
    }
}
