import java.util.Map;

/** A fenced producer's abort passes as a retry of its successor's, and returns the successor's epoch. */
public final class ZombieAbort {
    public static void main(String[] arguments) {
        Harness.reproduce(2, ZombieAbort::run,
            "the fenced producer's retry throws ProducerFencedException, read_committed returns []",
            "the fenced producer's retry succeeds, read_committed returns [zombie]");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var zombie = kafka.producer(Map.of());
        // The successor aborts its first transaction. Only its client release differs.
        if (fault) {
            var successor = new OldProducer(kafka);
            successor.call("beginTransaction");
            successor.send(0, "successor").get();
            successor.call("abortTransaction");
        } else {
            var successor = kafka.producer(Map.of());
            successor.beginTransaction();
            successor.send(kafka.record(0, "successor")).get();
            successor.abortTransaction();
        }
        kafka.awaitMarkers();

        zombie.beginTransaction();
        String first = Harness.attempt(zombie.send(kafka.record(1, "zombie"))::get);
        if (!first.equals("throws InvalidProducerEpochException")) {
            return "the fenced producer's first send " + first;
        }
        String retry = Harness.attempt(() -> {
            zombie.abortTransaction();
            zombie.beginTransaction();
            zombie.send(kafka.record(1, "zombie")).get();
            zombie.commitTransaction();
        });
        return "the fenced producer's retry " + retry + ", " + kafka.read();
    }
}
