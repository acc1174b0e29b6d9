import java.util.Map;

/** A commit that arrives while the timeout's fence is pending makes the coordinator throw. */
public final class PendingFence {
    public static void main(String[] arguments) {
        Harness.reproduce(2, PendingFence::run, "commit throws InvalidTxnStateException", "commit throws KafkaException");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var producer = kafka.producer(Map.of("transaction.timeout.ms", 3_000));
        var timeout = Pause.atEntry("kafka.coordinator.transaction.TransactionCoordinator", "endTransaction");
        producer.beginTransaction();
        producer.send(kafka.record(0, "overdue")).get();
        timeout.await();
        if (!fault) {
            timeout.finishTimeoutScan();
        }
        return "commit " + Harness.attempt(producer::commitTransaction);
    }
}
