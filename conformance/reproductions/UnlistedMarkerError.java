import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.NewTopic;

/** A topic is recreated during its marker. The coordinator does not expect that error, so the transaction never completes. */
public final class UnlistedMarkerError {
    public static void main(String[] arguments) {
        Harness.reproduce(2, UnlistedMarkerError::run, "CompleteCommit", "PrepareCommit");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var producer = kafka.producer(Map.of());
        producer.beginTransaction();
        producer.send(kafka.record(0, "value")).get();
        // The request handler has looked up the topic's ID. Of the two appends, the first is that of PrepareCommit.
        var marker = Pause.atEntry("kafka.server.ReplicaManager", "appendRecords", 2);
        producer.commitTransaction();
        marker.await();
        if (fault) {
            kafka.admin().deleteTopics(List.of(kafka.name())).all().get();
            kafka.admin().createTopics(List.of(new NewTopic(kafka.name(), 2, (short) 1))).all().get();
            kafka.producer(Map.of("transactional.id", "other")).partitionsFor(kafka.name());
        }
        marker.resume();
        Thread.sleep(10_000);
        return kafka.state();
    }
}
