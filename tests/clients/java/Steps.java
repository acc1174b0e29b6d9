import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;

/** Every step except consume-transform-produce, which is in {@link Transform}. */
final class Steps {
    private static final String COMMITTED = "read_committed";
    private static final String UNCOMMITTED = "read_uncommitted";
    /** The producer is fenced. Which exception it gets depends on the request that was rejected. */
    private static final Set<String> FENCED =
        Set.of("ProducerFencedException", "InvalidProducerEpochException");
    /** The coordinator ended the transaction: at transaction.version 1 it fences its producer, at 2 it need not. */
    private static final Set<String> ENDED =
        Set.of(
            "ProducerFencedException",
            "InvalidProducerEpochException",
            "InvalidTxnStateException",
            "TransactionAbortableException");

    private Steps() {}

    static void init(Cluster cluster) {
        cluster.producer("init").close();
        // The same id again, as after a restart.
        cluster.producer("init").close();
    }

    static void commit(Cluster cluster) throws Exception {
        String first = cluster.topic("commit-a", 1);
        String second = cluster.topic("commit-b", 1);
        try (var producer = cluster.producer("commit")) {
            transaction(producer, first, "1", second, "2");
            transaction(producer, first, "3", second, "4");
        }
        read(cluster, first, COMMITTED, "1", "3");
        read(cluster, second, COMMITTED, "2", "4");
    }

    static void abort(Cluster cluster) throws Exception {
        String first = cluster.topic("abort-a", 1);
        String second = cluster.topic("abort-b", 1);
        try (var producer = cluster.producer("abort")) {
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(first, "aborted"));
            producer.send(new ProducerRecord<>(second, "aborted"));
            // An abort drops what was not sent yet.
            producer.flush();
            producer.abortTransaction();
            transaction(producer, first, "after", second, "after");
        }
        for (String topic : List.of(first, second)) {
            read(cluster, topic, COMMITTED, "after");
            read(cluster, topic, UNCOMMITTED, "aborted", "after");
        }
    }

    static void fence(Cluster cluster) throws Exception {
        String topic = cluster.topic("fence", 1);
        try (var zombie = cluster.producer("fence")) {
            zombie.beginTransaction();
            zombie.send(new ProducerRecord<>(topic, "zombie")).get();
            try (var successor = cluster.producer("fence")) {
                refused(() -> zombie.send(new ProducerRecord<>(topic, "zombie again")).get(), FENCED);
                refused(zombie::commitTransaction, FENCED);
                refused(zombie::beginTransaction, FENCED);
                transaction(successor, topic, "successor");
            }
        }
        read(cluster, topic, COMMITTED, "successor");
    }

    static void timeout(Cluster cluster) throws Exception {
        String topic = cluster.topic("timeout", 1);
        try (var idle = cluster.producer("timeout", 1_000); var plain = cluster.plainProducer()) {
            idle.beginTransaction();
            idle.send(new ProducerRecord<>(topic, "late")).get();
            plain.send(new ProducerRecord<>(topic, "behind it")).get();
            read(cluster, topic, COMMITTED, "behind it");
            refused(idle::commitTransaction, ENDED);
        }
    }

    static void recover(Cluster cluster) throws Exception {
        String topic = cluster.topic("recover", 1);
        try (var producer = cluster.producer("recover")) {
            try {
                transaction(producer, topic, "first");
            } catch (KafkaException problem) {
                producer.abortTransaction();
            }
            transaction(producer, topic, "second");
        }
    }

    static void isolation(Cluster cluster) throws Exception {
        String topic = cluster.topic("isolation", 1);
        try (var producer = cluster.producer("isolation");
                var plain = cluster.plainProducer();
                var committed = cluster.reader(topic, COMMITTED)) {
            transaction(producer, topic, "before");
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic, "open")).get();
            plain.send(new ProducerRecord<>(topic, "behind it")).get();
            read(cluster, topic, UNCOMMITTED, "before", "open", "behind it");
            same(List.of("before"), committed.take(1));
            same(List.of(), committed.rest());
            Files.readAllBytes(Path.of(System.getenv().getOrDefault("TEST_PAUSE", "/dev/null")));
            producer.commitTransaction();
            same(List.of("open", "behind it"), committed.take(2));
        }
    }

    static void partitions(Cluster cluster) throws Exception {
        String topic = cluster.topic("partitions", 10);
        try (var producer = cluster.producer("partitions")) {
            producer.beginTransaction();
            everyPartition(producer, topic, "aborted");
            producer.flush();
            producer.abortTransaction();
            producer.beginTransaction();
            everyPartition(producer, topic, "committed");
            producer.commitTransaction();
        }
        try (var reader = cluster.reader(topic, COMMITTED)) {
            var expected = IntStream.range(0, 10).mapToObj(it -> "committed " + it).toList();
            same(expected, List.copyOf(new TreeSet<>(reader.take(10))));
        }
    }

    /** The tutorial's program names its topics and its id itself, so another run may have been here before. */
    static void tutorial(Cluster cluster) throws Exception {
        cluster.topicUnlessThere("topic-a", 1);
        cluster.topicUnlessThere("topic-b", 1);
        try (var first = cluster.reader("topic-a", COMMITTED); var second = cluster.reader("topic-b", COMMITTED)) {
            first.skip();
            second.skip();
            Tutorial.main(new String[] {cluster.bootstrap()});
            same(List.of("value1"), first.take(1));
            same(List.of("value2"), second.take(1));
        }
    }

    private static void everyPartition(KafkaProducer<String, String> producer, String topic, String value) {
        for (int partition = 0; partition < 10; partition++) {
            producer.send(new ProducerRecord<>(topic, partition, null, value + " " + partition));
        }
    }

    /** A committed transaction of records, each a topic and a value. */
    static void transaction(KafkaProducer<String, String> producer, String... records) {
        producer.beginTransaction();
        for (int i = 0; i < records.length; i += 2) {
            producer.send(new ProducerRecord<>(records[i], records[i + 1]));
        }
        producer.commitTransaction();
    }

    private static void read(Cluster cluster, String topic, String isolation, String... expected) {
        try (var reader = cluster.reader(topic, isolation)) {
            same(List.of(expected), reader.take(expected.length));
        }
    }

    static void same(List<String> expected, List<String> found) {
        if (!expected.equals(found)) {
            throw new IllegalStateException("read " + found + ", expected " + expected);
        }
    }

    private interface Call {
        void run() throws Exception;
    }

    /** The call must fail with an exception of one of these names. Older clients lack some of the classes. */
    private static void refused(Call call, Set<String> reasons) throws Exception {
        try {
            call.run();
        } catch (ExecutionException | KafkaException problem) {
            for (Throwable cause = problem; cause != null; cause = cause.getCause()) {
                if (reasons.contains(cause.getClass().getSimpleName())) {
                    return;
                }
            }
            throw problem;
        }
        throw new IllegalStateException("a call succeeded that should have been rejected");
    }
}
