import java.util.Map;

/** A fenced producer's rejected Produce lets its successor's late batch pass the abort marker. */
public final class MixedVersions {
    public static void main(String[] arguments) {
        Harness.reproduce(2, MixedVersions::run,
            "send throws TimeoutException, read_committed returns [committed]",
            "send throws TimeoutException, read_committed returns [aborted, committed]");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var zombie = kafka.producer(Map.of());
        var successor = new OldProducer(kafka);
        if (fault) {
            zombie.beginTransaction();
            Harness.attempt(zombie.send(kafka.record(0, "zombie"))::get);
        }

        // The coordinator's verification response reaches the partition leader after the batch has expired.
        var verification = Pause.atEntry(
            "org.apache.kafka.server.transaction.AddPartitionsToTxnManager$AddPartitionsToTxnHandler", "onComplete");
        successor.call("beginTransaction");
        var expired = successor.send(0, "aborted");
        verification.await();
        String send = Harness.attempt(expired::get);
        successor.awaitError();
        successor.call("abortTransaction");
        kafka.awaitMarkers();
        verification.resume();

        successor.call("beginTransaction");
        successor.send(0, "committed").get();
        successor.call("commitTransaction");
        return "send " + send + ", " + kafka.read();
    }
}
