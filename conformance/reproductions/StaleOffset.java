import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

/** A deposed group coordinator returns an old committed offset, so an application that rewinds processes its input twice. */
public final class StaleOffset {
    private static final String OFFSETS = "__consumer_offsets";

    public static void main(String[] arguments) {
        Harness.reproduce(2, StaleOffset::run,
            "rewinds to 1, read_committed returns [a, b, output of a, output of b]",
            "rewinds to 0, read_committed returns [a, b, output of a, output of a]");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var input = new TopicPartition(kafka.name(), 0);
        var producer = kafka.producer(Map.of());
        producer.beginTransaction();
        List.of("a", "b").forEach(value -> producer.send(kafka.record(0, value)));
        // The producer thus remembers broker 1 as the group's coordinator. In a later lookup, broker 2 might name itself.
        try (var unsubscribed = kafka.consumer(Map.of("group.id", kafka.name()))) {
            producer.sendOffsetsToTransaction(Map.of(input, new OffsetAndMetadata(0)), unsubscribed.groupMetadata());
        }
        producer.commitTransaction();
        kafka.awaitMarkers();

        kafka.assign(OFFSETS, 2, 1);
        Harness.await("broker 2 to coordinate", () -> coordinator(kafka) == 2);
        var consumer = kafka.consumer(Map.of("group.id", kafka.name(), "max.poll.records", 1));
        consumer.subscribe(List.of(kafka.name()));
        Harness.await("the assignment", () -> !consumer.poll(Duration.ofMillis(50)).isEmpty());
        // The other partition takes the output.
        consumer.pause(Set.of(new TopicPartition(kafka.name(), 1)));
        // Without its metadata thread, broker 2 does not learn of the election.
        Harness.Call resume = fault ? Pause.thread("kafka-2-metadata-loader") : () -> { };
        kafka.assign(OFFSETS, 1);
        if (!fault) {
            // Broker 2's usual delay can be enough for the defect.
            Harness.await("broker 2 to learn of the election", () -> !hasReplica(kafka, 2));
        }

        long committed = 0;
        // The application commits, aborts and commits. At its start and after an abort, it rewinds to the committed offset.
        for (int transaction = 0; transaction < 3; transaction++) {
            if (transaction != 1) {
                committed = consumer.committed(Set.of(input)).get(input).offset();
                consumer.seek(input, committed);
            }
            var record = consumer.poll(Harness.TIMEOUT).records(input).get(0);
            producer.beginTransaction();
            producer.send(kafka.record(1, "output of " + record.value())).get();
            if (transaction == 1) {
                producer.abortTransaction();
                continue;
            }
            var offsets = Map.of(input, new OffsetAndMetadata(record.offset() + 1));
            producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
            producer.commitTransaction();
        }
        resume.run();
        return "rewinds to " + committed + ", " + kafka.read();
    }

    private static boolean hasReplica(Harness kafka, int broker) throws Exception {
        var directories = kafka.admin().describeLogDirs(List.of(broker)).allDescriptions().get().get(broker).values();
        return directories.stream().anyMatch(directory -> directory.replicaInfos().containsKey(new TopicPartition(OFFSETS, 0)));
    }

    private static int coordinator(Harness kafka) throws Exception {
        return kafka.admin().describeConsumerGroups(List.of(kafka.name())).all().get().get(kafka.name()).coordinator().id();
    }
}
