import java.util.Map;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

/** A producer learns that it is fenced while sendOffsetsToTransaction waits. That call then blocks for max.block.ms. */
public final class FencedOffsets {
    public static void main(String[] arguments) {
        Harness.reproduce(1, FencedOffsets::run, "throws ProducerFencedException", "throws TimeoutException");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var producer = kafka.producer(Map.of("max.block.ms", 15_000));
        var group = kafka.consumer(Map.of("group.id", kafka.name())).groupMetadata();
        var offsets = Map.of(new TopicPartition(kafka.name(), 0), new OffsetAndMetadata(1));
        producer.partitionsFor(kafka.name());
        kafka.producer(Map.of());
        producer.beginTransaction();
        var outcome = new FutureTask<>(() -> Harness.attempt(() -> producer.sendOffsetsToTransaction(offsets, group)));
        var application = new Thread(outcome);
        if (!fault) {
            application.start();
            return outcome.get();
        }
        // The response to the send's AddPartitionsToTxn arrives once AddOffsetsToTxn is queued behind it.
        Pause broker = Pause.atEntry("kafka.server.KafkaApis", "handleAddPartitionsToTxnRequest");
        producer.send(kafka.record(0, "value"));
        broker.await();
        application.start();
        Harness.await("AddOffsetsToTxn to be queued", () -> application.getState() == Thread.State.TIMED_WAITING);
        broker.resume();
        return outcome.get();
    }
}
