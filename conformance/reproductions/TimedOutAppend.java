import java.util.ArrayList;
import java.util.Map;
import org.apache.kafka.common.record.internal.FileRecords;
import org.apache.kafka.coordinator.transaction.TransactionLog;

/** The append of PrepareCommit times out but stays in the log, and PrepareAbort follows it. No marker is sent for the first. */
public final class TimedOutAppend {
    public static void main(String[] arguments) {
        Harness.reproduce(2, TimedOutAppend::run,
            "log [Empty, Ongoing, PrepareCommit, CompleteCommit], read_committed returns [value]",
            "log [Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteAbort], read_committed returns []");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        // The append's timeout is the transaction's. The backoff keeps the client from retrying before the abort.
        var producer = kafka.producer(Map.of("transaction.timeout.ms", 4_000, "retry.backoff.ms", 2_000));
        kafka.assign("__transaction_state", 1, 2);
        producer.beginTransaction();
        producer.send(kafka.record(0, "value")).get();
        Harness.Call resume = fault ? Pause.thread("ReplicaFetcherThread") : () -> { };
        new Thread(producer::commitTransaction).start();
        Harness.await("the last decision", () -> log(kafka).contains(fault ? "PrepareAbort" : "PrepareCommit"));
        resume.run();
        Harness.await("the completion", () -> kafka.state().startsWith("Complete"));
        return "log " + log(kafka) + ", " + kafka.read();
    }

    private static ArrayList<String> log(Harness kafka) throws Exception {
        var states = new ArrayList<String>();
        try (var segment = FileRecords.open(Harness.transactionLog().toFile(), false)) {
            for (var record : segment.records()) {
                if (TransactionLog.read(record.key(), record.value()) instanceof TransactionLog.TxnRecord read
                    && read.transactionId().equals(kafka.name())) {
                    states.add(read.metadata().state().stateName());
                }
            }
        }
        return states;
    }
}
