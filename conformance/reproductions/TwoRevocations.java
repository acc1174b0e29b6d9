import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

/** A KIP-848 member keeps its epoch between two revocations, and commits an offset of a partition that it has lost. */
public final class TwoRevocations {
    public static void main(String[] arguments) {
        Harness.reproduce(2, TwoRevocations::run,
            "commit throws CommitFailedException, read_committed returns [input, output of a]",
            "commit succeeds, read_committed returns [input, output of c, output of a]");
    }

    private static String run(Harness kafka, boolean fault) throws Exception {
        var input = new TopicPartition(kafka.name(), 0);
        var processed = Map.of(input, new OffsetAndMetadata(1));
        var producerOfA = kafka.producer(Map.of());
        var producerOfC = kafka.producer(Map.of("transactional.id", kafka.name() + "-c"));
        producerOfA.beginTransaction();
        producerOfA.send(kafka.record(0, "input"));
        producerOfA.commitTransaction();

        var c = member(kafka, "c");
        // With the fault, partition 1 is assigned to b while c revokes partition 0.
        c.subscribe(List.of(kafka.name()), new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            }

            @Override
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                if (fault && partitions.contains(input)) {
                    join(kafka, "b", 3);
                }
            }
        });
        Harness.await("c's input", () -> !c.poll(Duration.ZERO).isEmpty());
        var whenPolled = c.groupMetadata();
        producerOfC.beginTransaction();
        producerOfC.send(kafka.record(1, "output of c")).get();

        var a = join(kafka, "a", 2);
        Harness.await("c to release partition 0", () -> {
            c.poll(Duration.ZERO);
            return !c.assignment().contains(input);
        });
        Harness.await("a's input", () -> !a.poll(Duration.ZERO).isEmpty());

        String commit = Harness.attempt(() -> {
            producerOfC.sendOffsetsToTransaction(processed, whenPolled);
            producerOfC.commitTransaction();
        });
        producerOfC.close();
        producerOfA.beginTransaction();
        producerOfA.send(kafka.record(1, "output of a"));
        producerOfA.sendOffsetsToTransaction(processed, a.groupMetadata());
        producerOfA.commitTransaction();
        return "commit " + commit + ", " + kafka.read();
    }

    /** The range assignor orders static members by their instance ID. */
    private static KafkaConsumer<String, String> member(Harness kafka, String id) {
        return kafka.consumer(Map.of("group.protocol", "consumer", "group.remote.assignor", "range",
            "group.id", kafka.name(), "group.instance.id", id));
    }

    private static KafkaConsumer<String, String> join(Harness kafka, String id, int groupSize) {
        var consumer = member(kafka, id);
        consumer.subscribe(List.of(kafka.name()));
        try {
            Harness.await(id + " to join", () -> {
                consumer.poll(Duration.ZERO);
                var groups = kafka.admin().describeConsumerGroups(List.of(kafka.name())).all().get();
                return groups.get(kafka.name()).members().size() == groupSize;
            });
        } catch (Exception error) {
            throw new IllegalStateException(error);
        }
        return consumer;
    }
}
