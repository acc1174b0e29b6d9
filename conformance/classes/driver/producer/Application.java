import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;

/** The application, which calls the producer as its Javadoc prescribes and checks the properties. */
final class Application {
    /** Ends a run. Without a message, the search has been in this state before. */
    static final class Stop extends Error {
        Stop(String violation) {
            super(violation, null, false, false);
        }
    }

    private static final ConsumerGroupMetadata GROUP = new ConsumerGroupMetadata("group");

    private final Schedule schedule;
    private final Cluster cluster;
    private final Client client;
    private final List<String> acknowledged = new ArrayList<>();
    private final List<String> current = new ArrayList<>();
    private int writesLeft;
    private int transactionsLeft;
    private int values;
    /** The call that is running, or that has last returned. */
    private String call = "";

    Application(Schedule schedule, int transactions, int writes) {
        this.schedule = schedule;
        cluster = schedule.cluster;
        client = schedule.client;
        transactionsLeft = transactions;
        writesLeft = writes;
    }

    String call() {
        return call;
    }

    Object state() {
        return List.of(acknowledged, current, writesLeft, transactionsLeft, call);
    }

    void run() {
        if (!succeeds("initTransactions", client.producer::initTransactions, false)) {
            return;
        }
        while (transactionsLeft > 0 && !cluster.isFenced) {
            transactionsLeft--;
            transaction(null);
        }
        schedule.endSearch();
        // A batch that expired unwritten leaves a gap in the sequence numbers, so the next transaction may have to abort too.
        var script = List.of("send p0", "send p1", "sendOffsetsToTransaction", "commitTransaction");
        if (!cluster.isFenced && !transaction(script) && !transaction(script)) {
            throw new Stop("no later transaction commits");
        }
        schedule.await(() -> schedule.sends.values().stream().allMatch(send -> send.isDone()), "a send never completes");
    }

    /** Returns whether it has committed. */
    private boolean transaction(List<String> script) {
        current.clear();
        if (!succeeds("beginTransaction", client.producer::beginTransaction, false)) {
            return false;
        }
        boolean mayCommit = true;
        for (int position = 0; mayCommit; position++) {
            var calls = new ArrayList<>(List.of("commitTransaction", "abortTransaction"));
            if (writesLeft > 0) {
                calls.addAll(List.of("send p0", "send p1", "sendOffsetsToTransaction"));
            }
            String next = script == null ? schedule.nextCall(calls) : script.get(position);
            if (next.equals("abortTransaction")) {
                break;
            }
            if (next.equals("commitTransaction")) {
                if (succeeds(next, client.producer::commitTransaction, true)) {
                    checkCommit();
                    return true;
                }
                mayCommit = false;
            } else {
                mayCommit = write(next);
            }
        }
        // An application may notice the failure at any time.
        call = "failed";
        schedule.nextCall(List.of("abortTransaction"));
        if (succeeds("abortTransaction", client.producer::abortTransaction, false)) {
            checkLog("an aborted record is committed");
        }
        return false;
    }

    private boolean write(String name) {
        writesLeft = Math.max(0, writesLeft - 1);
        int number = ++values;
        if (!name.startsWith("send ")) {
            // As in a consume-transform-produce loop, the offsets come last.
            writesLeft = 0;
            current.add("offset-" + number);
            var offsets = Map.of(new TopicPartition(Network.TOPIC, 0), new OffsetAndMetadata(number));
            return succeeds(name, () -> client.producer.sendOffsetsToTransaction(offsets, GROUP), true);
        }
        int partition = name.endsWith("0") ? 0 : 1;
        String value = "p" + partition + "-" + number;
        current.add(value);
        return succeeds("send " + value, () -> schedule.sent(value,
            client.producer.send(new ProducerRecord<>(Network.TOPIC, partition, null, value))), true);
    }

    /** Only a call that may fail with an abortable error is excused by a fault other than fencing. */
    private boolean succeeds(String name, Runnable body, boolean isAbortable) {
        call = name;
        schedule.trace.add(name);
        try {
            body.run();
            return true;
        } catch (RuntimeException e) {
            schedule.trace.add(name + " throws " + e.getClass().getSimpleName() + ": " + e.getMessage());
            if (schedule.takeCallTimeout() && e instanceof TimeoutException) {
                // The application must repeat these calls, and may abort after any other.
                return name.matches("(init|commit|abort).*") && succeeds(name, body, isAbortable);
            }
            if (!cluster.isFenced && (e instanceof IllegalStateException || !isAbortable || !schedule.mayFail)) {
                throw new Stop(name.split(" ")[0] + " throws " + e.getClass().getSimpleName());
            }
            return false;
        }
    }

    private void checkCommit() {
        var unsuccessful = current.stream().filter(value -> !schedule.hasSucceeded(value)).toList();
        if (!unsuccessful.isEmpty()) {
            schedule.trace.add("commitTransaction returns; failed or unfinished sends: " + unsuccessful);
            throw new Stop("a commit succeeds although one of its sends has not");
        }
        acknowledged.addAll(current);
        checkLog("a commit loses, repeats or reorders a record");
    }

    private void checkLog(String violation) {
        Comparator<String> byPartition = Comparator.comparing(value -> value.substring(0, 2));
        var committed = cluster.committed.stream().filter(value -> !schedule.mayArriveLate(value));
        if (!committed.sorted(byPartition).toList().equals(acknowledged.stream().sorted(byPartition).toList())) {
            schedule.trace.add("committed: " + cluster.committed);
            throw new Stop(violation);
        }
    }
}
