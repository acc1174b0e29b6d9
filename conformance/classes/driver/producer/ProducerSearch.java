import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Scanner;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.internals.RecordAccumulator;
import org.apache.kafka.clients.producer.internals.Sender;
import org.apache.kafka.clients.producer.internals.TransactionManager;
import org.apache.kafka.common.utils.internals.KafkaThread;

/** Searches the states of Kafka's Java producer, those with fewer faults first. src/producer.rs reads its output. */
public final class ProducerSearch implements Runnable {
    /** The application makes up to `writes` calls of send and sendOffsetsToTransaction, over all its transactions. */
    record Scope(String name, int faults, int brokers, int transactions, int writes, boolean fences) {}

    private record Path(Path parent, String step, int length, int faults) {
        Path then(String next) {
            return new Path(this, next, length + 1, faults + (next.startsWith("!") ? 1 : 0));
        }

        List<String> steps() {
            var steps = parent == null ? new ArrayList<String>() : parent.steps();
            if (parent != null) {
                steps.add(step);
            }
            return steps;
        }
    }

    /** Everything at once would take minutes. Fencing multiplies the states most, because it is possible in each. */
    private static final List<Scope> SCOPES = List.of(new Scope("two writes", 2, 3, 1, 2, false),
        new Scope("fencing", 2, 3, 1, 1, true), new Scope("two transactions", 1, 1, 2, 2, true));
    /** A patch may add a counter, which has no bound. */
    private static final int MAX_STATES = 100_000;
    private final PrintStream out = System.out;
    private final Queue<Path> queue = new PriorityQueue<>(Comparator.comparingInt(Path::faults).thenComparingInt(Path::length));
    private final Map<Long, Path> seen = new HashMap<>();
    /** The steps of the current run. */
    private Path path;
    /** Another way to continue from the state before the sender's last step. */
    private Path spare;

    @Override
    public void run() {
        System.setOut(System.err);
        // An invalid transition is fatal only on the sender's own kind of thread.
        Class<?> type = Stream.of(Sender.class.getDeclaredClasses()).filter(Thread.class::isAssignableFrom).findFirst()
            .orElse(KafkaThread.class);
        ((Thread) Reflection.call(type, "new", "sender", (Runnable) this::searchAll, false)).start();
    }

    private void searchAll() {
        var locations = Stream.of(KafkaProducer.class, TransactionManager.class, Sender.class, RecordAccumulator.class)
            .map(type -> type.getProtectionDomain().getCodeSource().getLocation().getPath());
        out.println("classes\t" + String.join(" and ", locations.distinct().toList()));
        var rules = List.of(new Scanner(System.in).nextLine().split(","));
        for (Scope scope : SCOPES) {
            if (rules.contains("tv1") || rules.contains("upgrade")) {
                search(scope, 1, scope.fences && rules.contains("upgrade"));
            }
            if (rules.contains("tv2")) {
                search(scope, 2, false);
            }
        }
        out.println("done");
    }

    private void search(Scope scope, int version, boolean mayUpgrade) {
        seen.clear();
        queue.add(new Path(null, null, 0, 0));
        Map<String, List<String>> violations = new TreeMap<>();
        for (int runs = 0; !queue.isEmpty() && seen.size() < MAX_STATES; runs++) {
            path = queue.remove();
            var schedule = new Schedule(scope, version, mayUpgrade, path.steps(), (fingerprint, steps, isBlocked) ->
                visit(fingerprint, steps, isBlocked, scope.faults));
            String violation = schedule.run();
            // The sender's step has ended the run.
            enqueueSpare();
            if (violation != null) {
                violations.merge(violation, schedule.trace, (known, found) -> known.size() <= found.size() ? known : found);
            }
            if (runs % 1000 == 0) {
                out.println("running");
            }
        }
        violations.forEach((kind, trace) -> out.println("violation\t" + kind + "\t" + String.join("\t", trace)));
        out.println("search\t" + scope.name + ", TV" + version + "\t" + seen.size() + "\t" + queue.isEmpty());
        queue.clear();
    }

    /** A state can only be restored by replaying its path, so a run continues for as long as it finds new ones. */
    private String visit(long fingerprint, Supplier<List<String>> choices, boolean isBlocked, int maxFaults) {
        Path known = seen.putIfAbsent(fingerprint, path);
        if (known != null && known == path.parent && spare != null) {
            // The sender was idle, so another step of the same state needs no replay.
            path = spare;
            spare = null;
            return path.step;
        }
        enqueueSpare();
        if (known != null) {
            // A call that never returns is stuck in one state, or in a cycle. Every cycle has a step to a shorter path.
            if (known == path.parent ? isBlocked : known.faults == path.faults && known.length < path.length) {
                return null;
            }
            throw new Application.Stop(null);
        }
        var steps = choices.get();
        if (steps.isEmpty()) {
            return null;
        }
        for (String step : steps) {
            Path next = path.then(step);
            if (next.faults == path.faults && spare == null) {
                spare = next;
            } else if (next.faults <= maxFaults) {
                queue.add(next);
            }
        }
        path = path.then("sender");
        return path.step;
    }

    private void enqueueSpare() {
        if (spare != null) {
            queue.add(spare);
        }
        spare = null;
    }
}
