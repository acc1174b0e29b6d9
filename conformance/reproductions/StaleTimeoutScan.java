import java.util.Map;

/** The coordinator finds a transaction overdue, and aborts the next one. */
public final class StaleTimeoutScan {
    public static void main(String[] arguments) {
        Harness.reproduce(2, StaleTimeoutScan::run,
            "commit succeeds, read_committed returns [overdue, on time]",
            "commit throws InvalidTxnStateException, read_committed returns [overdue]");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var producer = kafka.producer(Map.of("transaction.timeout.ms", 10_000));
        producer.beginTransaction();
        producer.send(kafka.record(0, "overdue")).get();
        // The timeout thread has listed the transaction, and is about to look it up.
        var timeout = Pause.atEntry("kafka.coordinator.transaction.TransactionStateManager", "getTransactionState").await();
        producer.commitTransaction();
        kafka.awaitMarkers();
        if (!fault) {
            timeout.finishTimeoutScan();
        }

        producer.beginTransaction();
        producer.send(kafka.record(0, "on time")).get();
        if (fault) {
            timeout.finishTimeoutScan();
            kafka.awaitMarkers();
        }
        return "commit " + Harness.attempt(producer::commitTransaction) + ", " + kafka.read();
    }
}
