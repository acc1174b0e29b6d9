import java.time.Duration;
import java.util.Map;

/** A written batch times out during a commit. The next batch gets its sequence number, and the leader drops it as a duplicate. */
public final class ReusedSequence {
    private static final String PURGATORY = "org.apache.kafka.server.purgatory.DelayedOperationPurgatory";

    public static void main(String[] arguments) {
        Harness.reproduce(1, ReusedSequence::run,
            "commit succeeds, next commit succeeds, read_committed returns [first, second, next, third]",
            "commit throws TimeoutException, next commit succeeds, read_committed returns []");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var producer = kafka.producer(Map.of("delivery.timeout.ms", 10_000, "request.timeout.ms", 10_000, "linger.ms", 0));
        producer.beginTransaction();
        producer.send(kafka.record(0, "first")).get();
        // The broker stalls between the append and its response, as it does while it waits for a slow follower.
        Pause broker = fault ? Pause.atEntry(PURGATORY, "tryCompleteElseWatch") : null;
        producer.send(kafka.record(0, "second"));
        if (fault) {
            broker.await();
        }
        // AddPartitionsToTxn waits on the same connection. Meanwhile the sender does not look for expired batches.
        producer.send(kafka.record(1, "third"));
        String commit = Harness.attempt(producer::commitTransaction);
        if (fault) {
            broker.resume();
            producer.abortTransaction();
        }

        producer.beginTransaction();
        producer.send(kafka.record(0, "next")).get();
        String next = Harness.attempt(producer::commitTransaction);
        producer.close(Duration.ZERO);
        return "commit " + commit + ", next commit " + next + ", " + kafka.read();
    }
}
