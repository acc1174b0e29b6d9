import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.config.ConfigResource;

/** A batch expires while abortTransaction waits for it. The abort succeeds, and the producer stays in INITIALIZING. */
public final class StuckAbort {
    public static void main(String[] arguments) {
        Harness.configure("min.insync.replicas", "2");
        Harness.reproduce(1, StuckAbort::run,
            "abort succeeds, begin succeeds, a new producer's commit succeeds",
            "abort succeeds, begin throws IllegalStateException, a new producer's commit succeeds");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        // The transaction log is created now, on broker 1.
        var producer = kafka.producer(Map.of("delivery.timeout.ms", 15_000, "request.timeout.ms", 10_000));
        // Only this partition has two replicas, so only it can fall below min.insync.replicas.
        kafka.assign(kafka.name(), 1, 2);
        if (fault) {
            Harness.stopSecondBroker();
        }
        producer.beginTransaction();
        // The partition recovers once the send has completed, so that it can take the abort marker.
        var sent = producer.send(kafka.record(0, "aborted"), (metadata, error) -> lowerMinIsr(kafka));
        Harness.await("a retry", () -> sent.isDone() || hasRetried(producer));
        String abort = Harness.attempt(producer::abortTransaction);
        String begin = Harness.attempt(producer::beginTransaction);
        producer.close(Duration.ZERO);

        var replacement = kafka.producer(Map.of());
        replacement.beginTransaction();
        replacement.send(kafka.record(0, "next"));
        String commit = Harness.attempt(replacement::commitTransaction);
        return "abort " + abort + ", begin " + begin + ", a new producer's commit " + commit;
    }

    private static void lowerMinIsr(Harness kafka) {
        var change = new AlterConfigOp(new ConfigEntry("min.insync.replicas", "1"), AlterConfigOp.OpType.SET);
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, kafka.name());
        kafka.admin().incrementalAlterConfigs(Map.of(topic, List.of(change)));
    }

    private static boolean hasRetried(KafkaProducer<String, String> producer) {
        return producer.metrics().values().stream()
            .anyMatch(metric -> metric.metricName().name().equals("record-retry-total") && (double) metric.metricValue() > 0);
    }
}
