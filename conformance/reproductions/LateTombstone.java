import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;

/** The callback of an expired ID's tombstone runs two coordinator epochs later, and throws because the new cache lacks the ID. */
public final class LateTombstone {
    private static final String LOG = "__transaction_state";
    private static final String CALLBACK = "removeFromCacheCallback$1";
    private static final ByteArrayOutputStream OUTPUT = new ByteArrayOutputStream();

    public static void main(String[] arguments) {
        // The broker logs the exception to standard output.
        System.setOut(new PrintStream(System.out, true) {
            @Override
            public void write(byte[] bytes, int offset, int length) {
                OUTPUT.write(bytes, offset, length);
                super.write(bytes, offset, length);
            }
        });
        Harness.configure("transactional.id.expiration.ms", "1500");
        Harness.configure("transaction.remove.expired.transaction.cleanup.interval.ms", "300");
        Harness.reproduce(2, LateTombstone::run, "the callback returns, initTransactions succeeds",
            "the callback throws NullPointerException, initTransactions succeeds");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        kafka.producer(Map.of());
        kafka.assign(LOG, 1, 2);
        // That ID expires first, so that the breakpoint is for a tombstone that waits for the second replica.
        Thread.sleep(3_000);
        var callback = Pause.atEntry("kafka.coordinator.transaction.TransactionStateManager", CALLBACK);
        kafka.producer(Map.of());
        callback.await();
        if (!fault) {
            callback.resume();
        }
        for (int leader : List.of(2, 1)) {
            kafka.assign(LOG, leader, 3 - leader);
            Thread.sleep(2_000);
        }
        OUTPUT.reset();
        if (fault) {
            callback.resume();
        }
        Thread.sleep(1_000);
        boolean hasThrown = OUTPUT.toString().contains("NullPointerException") && OUTPUT.toString().contains(CALLBACK);
        return "the callback " + (hasThrown ? "throws NullPointerException" : "returns")
            + ", initTransactions " + Harness.attempt(() -> kafka.producer(Map.of()));
    }
}
