import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Plain records, by one producer and one consumer with all their defaults: java Records HOST:PORT reads rows from its
 * standard input until that ends, "produce TOPIC SIZE COMPRESSION MS", "fill TOPIC SIZE COMPRESSION RECORDS" or
 * "consume TOPIC MS". For each it prints "begin" and "end" around what is measured, and then the result as JSON.
 */
public final class Records {
    private static final int PARTITIONS = 10;
    /** The vocabulary size, which determines how compressible values are. */
    private static final int WORDS = 256;

    private final String bootstrap;

    private Records(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] arguments) throws Exception {
        var records = new Records(arguments[0]);
        var rows = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String row = rows.readLine(); row != null; row = rows.readLine()) {
            String[] words = row.split(" ");
            switch (words[0]) {
                case "produce" -> records.produce(words[1], Integer.parseInt(words[2]), words[3],
                    Long.MAX_VALUE, Long.parseLong(words[4]));
                case "fill" -> records.produce(words[1], Integer.parseInt(words[2]), words[3],
                    Long.parseLong(words[4]), Long.MAX_VALUE);
                case "consume" -> records.consume(words[1], Long.parseLong(words[2]));
                default -> throw new IllegalArgumentException(row);
            }
        }
    }

    static void create(String bootstrap, String topic, int partitions) throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 1))).all().get();
            awaitLeaders(admin, topic, partitions);
        } catch (ExecutionException problem) {
            if (!(problem.getCause() instanceof TopicExistsException)) {
                throw problem;
            }
        }
    }

    /**
     * Kafka elects leaders after it has responded. If it rejected a producer's first batch and accepted the second, the
     * first would be out of sequence until it expired.
     */
    private static void awaitLeaders(Admin admin, String topic, int partitions) throws Exception {
        var all = new HashMap<TopicPartition, OffsetSpec>();
        for (int partition = 0; partition < partitions; partition++) {
            all.put(new TopicPartition(topic, partition), OffsetSpec.latest());
        }
        for (int attempt = 1; ; attempt++) {
            try {
                admin.listOffsets(all).all().get();
                return;
            } catch (ExecutionException problem) {
                if (attempt == 100) {
                    throw problem;
                }
                Thread.sleep(100);
            }
        }
    }

    /** Produces until the record count or time limit is reached, after a warm-up of a third of that time. */
    private void produce(String topic, int size, String compression, long most, long milliseconds) throws Exception {
        create(bootstrap, topic, PARTITIONS);
        byte[][] values = values(size);
        var written = new AtomicLong();
        var refused = new AtomicLong();
        var first = new AtomicReference<Exception>();
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "compression.type", compression);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            long start = System.nanoTime();
            long begun = 0;
            long before = 0;
            for (long sent = 0; sent < most; sent++) {
                byte[] value = values[(int) (sent % values.length)];
                producer.send(new ProducerRecord<>(topic, value), (place, problem) -> {
                    (problem == null ? written : refused).incrementAndGet();
                    first.compareAndSet(null, problem);
                });
                long now = System.nanoTime();
                if (begun == 0 && (most < Long.MAX_VALUE || now - start >= milliseconds * 1_000_000 / 3)) {
                    System.out.println("begin");
                    before = written.get();
                    begun = now;
                }
                if (begun != 0 && most == Long.MAX_VALUE && now - begun >= milliseconds * 1_000_000) {
                    break;
                }
            }
            if (most < Long.MAX_VALUE) {
                producer.flush();
            }
            long count = written.get() - before;
            tell(count, System.nanoTime() - begun);
        }
        if (refused.get() > 0) {
            throw new IllegalStateException(bootstrap + " rejected " + refused + " records", first.get());
        }
    }

    /** Consumes from the start to the end or the time limit. Measurement starts with the first records. */
    private void consume(String topic, long milliseconds) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "enable.auto.commit", false);
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            var partitions = consumer.partitionsFor(topic).stream()
                .map(it -> new TopicPartition(topic, it.partition())).toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            long all = consumer.endOffsets(partitions).values().stream().mapToLong(Long::longValue).sum();
            long first = 0;
            while (first == 0) {
                first = consumer.poll(Duration.ofSeconds(1)).count();
            }
            System.out.println("begin");
            long begun = System.nanoTime();
            long count = 0;
            while (first + count < all && System.nanoTime() - begun < milliseconds * 1_000_000) {
                count += consumer.poll(Duration.ofSeconds(1)).count();
            }
            tell(count, System.nanoTime() - begun);
        }
    }

    private static void tell(long records, long nanoseconds) {
        System.out.println("end");
        System.out.printf("{\"records\":%d,\"seconds\":%s}%n", records, nanoseconds / 1e9);
    }

    /** Text of words in a random order, the same in every run. */
    private static byte[][] values(int size) {
        var random = new Random(1);
        var words = new String[WORDS];
        for (int word = 0; word < WORDS; word++) {
            words[word] = Long.toString(random.nextLong(1L << 40), 36) + " ";
        }
        var values = new byte[1_000][];
        for (int value = 0; value < values.length; value++) {
            var text = new StringBuilder();
            while (text.length() < size) {
                text.append(words[random.nextInt(WORDS)]);
            }
            values[value] = text.substring(0, size).getBytes(StandardCharsets.US_ASCII);
        }
        return values;
    }
}
