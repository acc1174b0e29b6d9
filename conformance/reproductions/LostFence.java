import java.util.Map;
import java.util.concurrent.TimeUnit;

/** A client's abort consumes the timeout's fence, and the timeout then aborts the first half of the next transaction. */
public final class LostFence {
    public static void main(String[] arguments) {
        Harness.reproduce(1, LostFence::run,
            "send succeeds in state Ongoing, commit succeeds, read_committed returns [debit, credit]",
            "send throws TimeoutException in state PrepareAbort, commit succeeds, read_committed returns [credit]");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var producer = kafka.producer(Map.of("transaction.timeout.ms", 10_000));
        // The timeout thread has prepared the fence and released the transaction's lock.
        var timeout = Pause.atEntry("kafka.coordinator.transaction.TransactionCoordinator", "endTransaction");
        producer.beginTransaction();
        producer.send(kafka.record(0, "overdue")).get();
        timeout.await();
        producer.abortTransaction();
        kafka.awaitMarkers();
        if (!fault) {
            timeout.finishTimeoutScan();
        }

        producer.beginTransaction();
        producer.send(kafka.record(0, "debit")).get();
        if (fault) {
            timeout.finishTimeoutScan();
        }
        var credit = producer.send(kafka.record(1, "credit"));
        // With the fault, not even the transaction timeout ends this wait. Only a reload of the transaction log does.
        String send = Harness.attempt(() -> credit.get(15, TimeUnit.SECONDS));
        String state = kafka.state();
        if (!credit.isDone()) {
            Harness.restartBroker(() -> { });
        }
        String commit = Harness.attempt(producer::commitTransaction);
        return "send " + send + " in state " + state + ", commit " + commit + ", " + kafka.read();
    }
}
