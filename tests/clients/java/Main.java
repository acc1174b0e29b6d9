import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.consumer.KafkaConsumer;

/**
 * Runs the steps, or the named ones, on a broker: java Main HOST:PORT [STEP...] prints a line a step.
 * The tutorial's program and the group that changes its protocol run only where they are named.
 */
public final class Main {
    private static final int STEP_SECONDS = 60;
    private static final Set<String> NAMED_ONLY = Set.of("tutorial", "migration");

    private interface Step {
        void run(Cluster cluster) throws Exception;
    }

    private Main() {}

    public static void main(String[] arguments) {
        if (arguments.length == 3 && arguments[1].equals("remote")) {
            Remote.run(arguments[0], arguments[2]);
            System.exit(0);
        }
        Map<String, Step> steps = new LinkedHashMap<>();
        steps.put("init", Steps::init);
        steps.put("commit", Steps::commit);
        steps.put("abort", Steps::abort);
        steps.put("fence", Steps::fence);
        steps.put("timeout", Steps::timeout);
        steps.put("transform", Transform::run);
        steps.put("kip-848", Transform::consumerProtocol);
        steps.put("isolation", Steps::isolation);
        steps.put("partitions", Steps::partitions);
        steps.put("recover", Steps::recover);
        steps.put("tutorial", Steps::tutorial);
        steps.put("migration", Transform::migration);
        var cluster = new Cluster(arguments[0]);
        var named = List.of(arguments).subList(1, arguments.length);
        steps.forEach((name, step) -> {
            if (named.isEmpty() && !NAMED_ONLY.contains(name) || named.contains(name)) {
                System.out.println(outcome(name, step, cluster));
            }
        });
        // Threads of a step that hangs would keep the process alive.
        System.exit(0);
    }

    /** The client library's release. */
    private static String release() {
        var properties = new Properties();
        try (var known = KafkaConsumer.class.getResourceAsStream("/kafka/kafka-version.properties")) {
            properties.load(known);
        } catch (IOException problem) {
            throw new UncheckedIOException(problem);
        }
        return properties.getProperty("version");
    }

    private static String outcome(String name, Step step, Cluster cluster) {
        // A 3.x consumer may commit with the member epoch from before its assignment, which Apache Kafka rejects.
        if (name.equals("kip-848") && release().startsWith("3.")) {
            return "cannot " + name + ": it is in early access before release 4.0";
        }
        var task = new FutureTask<Void>(() -> {
            step.run(cluster);
            return null;
        });
        var thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
        try {
            task.get(STEP_SECONDS, TimeUnit.SECONDS);
            return "ok " + name;
        } catch (ExecutionException problem) {
            return "failed " + name + ": " + problem.getCause().toString().replaceAll("\\s+", " ");
        } catch (TimeoutException | InterruptedException late) {
            return "failed " + name + ": not done in " + STEP_SECONDS + " seconds";
        }
    }
}
