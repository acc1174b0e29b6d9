import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.BatchMessageListener;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.transaction.KafkaTransactionManager;

/** Copies records in a transactional listener. Argument: HOST:PORT. */
final class SpringCopy implements BatchMessageListener<String, String> {
    private final KafkaTemplate<String, String> template;
    private boolean rolledBack;

    private SpringCopy(KafkaTemplate<String, String> template) {
        this.template = template;
    }

    public static void main(String[] args) {
        var producers = new DefaultKafkaProducerFactory<>(
            Map.of("bootstrap.servers", args[0]), new StringSerializer(), new StringSerializer());
        producers.setTransactionIdPrefix("spring-");
        Map<String, Object> config = Map.of(
            "bootstrap.servers", args[0],
            "group.id", "spring",
            "group.instance.id", "only",
            "isolation.level", "read_committed",
            "auto.offset.reset", "earliest");
        var consumers = new DefaultKafkaConsumerFactory<>(config, new StringDeserializer(), new StringDeserializer());

        var container = new ContainerProperties("input");
        container.setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
        container.setMessageListener(new SpringCopy(new KafkaTemplate<>(producers)));
        new KafkaMessageListenerContainer<>(consumers, container).start();
    }

    @Override
    public void onMessage(List<ConsumerRecord<String, String>> records) {
        records.forEach(record -> template.send("output", record.value(), record.value()));
        template.flush();
        if (!rolledBack && records.get(0).offset() == 0) {
            rolledBack = true;
            throw new IllegalStateException("deliberate failure: the container must roll back and deliver again");
        }
        // Keep the transaction open long enough for a kill to find it.
        LockSupport.parkNanos(Duration.ofMillis(300).toNanos());
    }
}
