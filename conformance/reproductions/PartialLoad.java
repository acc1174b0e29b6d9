import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.Map;

/** The coordinator stops loading at an unreadable record, serves the state before it, and so forgets a fence. */
public final class PartialLoad {
    public static void main(String[] arguments) {
        Harness.reproduce(2, PartialLoad::run,
            "the fenced instance's commit throws InvalidProducerEpochException, read_committed returns []",
            "the fenced instance's commit succeeds, read_committed returns [fenced]");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var fenced = kafka.producer(Map.of());
        String other = "unrelated-" + kafka.name();
        kafka.producer(Map.of("transactional.id", other)).close();
        kafka.producer(Map.of()).close();

        Harness.restartBroker(() -> {
            if (fault) {
                // One bit of the length of the unrelated record's key.
                byte[] log = Files.readAllBytes(Harness.transactionLog());
                log[new String(log, StandardCharsets.ISO_8859_1).indexOf(other) - 2] ^= 1;
                Files.write(Harness.transactionLog(), log);
            }
        });
        String commit = Harness.attempt(() -> {
            fenced.beginTransaction();
            fenced.send(kafka.record(0, "fenced")).get();
            fenced.commitTransaction();
        });
        return "the fenced instance's commit " + commit + ", " + kafka.read();
    }
}
