import java.time.Duration;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.producer.KafkaProducer;

/** The producer's EndTxn overtakes the transaction's only batch, which then joins the next transaction. */
public final class SenderRace {
    public static void main(String[] arguments) {
        Harness.reproduce(2, SenderRace::run,
            "abort succeeds, commit succeeds, read_committed returns [first, second, third]",
            "abort succeeds, commit throws InvalidTxnStateException, read_committed returns [first, aborted, second]");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var producer = kafka.producer(Map.of());
        transact(kafka, producer, "first", producer::commitTransaction, false);
        String abort = transact(kafka, producer, "aborted", producer::abortTransaction, fault);
        transact(kafka, producer, "second", producer::commitTransaction, false);
        String commit = transact(kafka, producer, "third", producer::commitTransaction, fault);
        producer.close(Duration.ZERO);
        return "abort " + abort + ", commit " + commit + ", " + kafka.read();
    }

    /** Runs a transaction of one record. In a race, the sender thread is suspended until the application waits for the end. */
    private static String transact(Harness kafka, KafkaProducer<String, String> producer, String value, Harness.Call end,
            boolean isRace) throws Exception {
        Pause sender = null;
        if (isRace) {
            // The coordinator must not make the producer retry EndTxn.
            kafka.awaitMarkers();
            // The sender thread has seen that no batch is incomplete, and has not yet taken the next transactional request.
            sender = Pause.atReturn("org.apache.kafka.clients.producer.internals.RecordAccumulator", "hasIncomplete");
            // There is nothing to flush. This only wakes the thread.
            producer.flush();
            sender.await();
        }
        producer.beginTransaction();
        producer.send(kafka.record(0, value));
        var outcome = new FutureTask<>(() -> Harness.attempt(end));
        var application = new Thread(outcome);
        application.start();
        if (isRace) {
            Harness.await("EndTxn to be queued", () -> application.getState() == Thread.State.TIMED_WAITING);
            sender.resume();
        }
        return outcome.get();
    }
}
