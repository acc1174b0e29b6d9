import java.util.List;
import java.util.Map;

/** A callback of an earlier coordinator epoch replaces the current list of markers, so the transaction never completes. */
public final class LateMarkers {
    private static final String LOG = "__transaction_state";

    public static void main(String[] arguments) {
        Harness.reproduce(2, LateMarkers::run, "CompleteCommit", "PrepareCommit");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var producer = kafka.producer(Map.of());
        kafka.assign(LOG, 1, 2);
        producer.beginTransaction();
        producer.send(kafka.record(0, "value")).get();
        var senders = List.of(Pause.thread("TxnMarkerSenderThread-1"), Pause.thread("TxnMarkerSenderThread-2"));
        var callback = Pause.atEntry("kafka.coordinator.transaction.TransactionMarkerChannelManager", "addTxnMarkersToSend");
        producer.commitTransaction();
        callback.await();
        if (!fault) {
            callback.resume();
        }
        for (int leader : List.of(2, 1)) {
            kafka.assign(LOG, leader, 3 - leader);
            Harness.await("the load", () -> kafka.admin().describeTransactions(List.of(kafka.name()))
                .description(kafka.name()).get().coordinatorId() == leader);
        }
        if (fault) {
            callback.resume();
        }
        Thread.sleep(1_000);
        for (var sender : senders) {
            sender.run();
        }
        Thread.sleep(10_000);
        return kafka.state();
    }
}
