import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A member of a group that copies one topic to another, each poll in a transaction with its offsets. */
final class Member implements AutoCloseable {
    private final String output;
    private final KafkaProducer<String, String> producer;
    private final KafkaConsumer<String, String> consumer;
    private final CompletableFuture<Void> work;
    private volatile boolean stopping;
    private volatile int copied;

    Member(Cluster cluster, String protocol, String name, String input, String output) {
        this(cluster, protocol + "-copiers", protocol, name, input, output);
    }

    Member(Cluster cluster, String group, String protocol, String name, String input, String output) {
        this.output = output;
        producer = cluster.producer(protocol + "-" + name);
        var settings = new HashMap<String, Object>(Map.of(
            "bootstrap.servers", cluster.bootstrap(),
            "group.id", cluster.own(group),
            "group.protocol", protocol,
            "isolation.level", "read_committed",
            "auto.offset.reset", "earliest",
            "enable.auto.commit", false));
        if (protocol.equals("classic")) {
            settings.put("heartbeat.interval.ms", 200);
        }
        consumer = new KafkaConsumer<>(Security.addTo(settings), new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(input));
        work = CompletableFuture.runAsync(this::run, task -> new Thread(task).start());
    }

    /** How many records it has copied in committed transactions. */
    int copied() {
        if (work.isCompletedExceptionally()) {
            work.join();
        }
        return copied;
    }

    private void run() {
        while (!stopping) {
            var records = consumer.poll(Duration.ofMillis(100));
            if (!records.isEmpty()) {
                copy(records);
            }
        }
    }

    private void copy(ConsumerRecords<String, String> records) {
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        producer.beginTransaction();
        for (var record : records) {
            producer.send(new ProducerRecord<>(output, "copy of " + record.value()));
            var partition = new TopicPartition(record.topic(), record.partition());
            offsets.put(partition, new OffsetAndMetadata(record.offset() + 1));
        }
        producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
        producer.commitTransaction();
        copied += records.count();
    }

    @Override
    public void close() {
        stopping = true;
        // copied() reports any failure.
        work.handle((done, problem) -> done).join();
        consumer.close();
        producer.close();
    }
}
