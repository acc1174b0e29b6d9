import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Takes one sample of a transactional workload for each line of stdin, whose tab-separated fields the constructor reads.
 * Prints "begin" and "end" around the measured phase, then the result as JSON.
 */
public final class Commits {
    static final byte[] VALUE = new byte[100];
    private static final int BULK_RECORDS = 1_000;
    private static final int TRANSFORM_RECORDS = 100;
    private static final int INPUT_RECORDS = 100_000;
    private static final TopicPartition INPUT = new TopicPartition("commits-input", 0);
    private static final Duration POLL = Duration.ofMillis(50);
    /** By Kafka's process ID. */
    private static final Map<String, Flushes> FLUSHES = new HashMap<>();
    /** The brokers whose input topic is filled. */
    private static final Set<String> FILLED = new HashSet<>();

    private enum Phase { RAMP_UP, MEASURED, OVER }

    private final String load;
    private final String topic;
    private final int topicPartitions;
    private final int producers;
    private final int partitions;
    /** Transactions per second over all producers; 0 to commit back to back. */
    private final int rate;
    private final long rampUpMs;
    private final long measuredMs;
    /** Empty unless Kafka's flushes are counted. */
    private final String kafkaProcess;
    private final Map<String, Object> config = new HashMap<>();
    private final LongAdder commits = new LongAdder();
    private final LongAdder failed = new LongAdder();
    private volatile Phase phase = Phase.RAMP_UP;

    private Commits(String line) {
        var fields = Arrays.asList(line.split("\t")).iterator();
        load = fields.next();
        topic = fields.next();
        topicPartitions = Integer.parseInt(fields.next());
        producers = Integer.parseInt(fields.next());
        partitions = Integer.parseInt(fields.next());
        rate = Integer.parseInt(fields.next());
        rampUpMs = Long.parseLong(fields.next());
        measuredMs = Long.parseLong(fields.next());
        kafkaProcess = fields.next();
        fields.forEachRemaining(property -> {
            String[] pair = property.split("=", 2);
            config.put(pair[0], pair[1]);
        });
    }

    public static void main(String[] arguments) throws Exception {
        // Daemon threads, so that any failure ends the program.
        ExecutorService threads = Executors.newCachedThreadPool(work -> {
            var thread = new Thread(work);
            thread.setDaemon(true);
            return thread;
        });
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            new Commits(line).run(threads);
        }
    }

    private void run(ExecutorService threads) throws Exception {
        if (!kafkaProcess.isEmpty() && !FLUSHES.containsKey(kafkaProcess)) {
            FLUSHES.put(kafkaProcess, new Flushes(kafkaProcess));
        }
        Flushes flushes = FLUSHES.get(kafkaProcess);
        if (load.equals("transform")) {
            fillInput();
        }
        var connecting = new ArrayList<Callable<Callable<LongStream>>>();
        IntStream.range(0, producers).forEach(number -> connecting.add(() -> new Worker(number)));
        if (load.equals("visible")) {
            connecting.add(Watcher::new);
        }
        var running = new ArrayList<Future<LongStream>>();
        for (var connected : threads.invokeAll(connecting)) {
            running.add(threads.submit(connected.get()));
        }

        Thread.sleep(rampUpMs);
        long flushed = flushes == null ? 0 : flushes.count();
        System.out.println("begin");
        long began = System.nanoTime();
        failed.reset();
        phase = Phase.MEASURED;
        Thread.sleep(measuredMs);
        phase = Phase.OVER;
        double seconds = (System.nanoTime() - began) / 1e9;
        System.out.println("end");
        String counted = flushes == null ? "null" : Long.toString(flushes.count() - flushed);

        var latencies = LongStream.builder();
        for (var result : running) {
            result.get().forEach(latencies);
        }
        long[] sorted = latencies.build().sorted().toArray();
        System.out.printf("{\"commits\":%s,\"failed\":%s,\"seconds\":%s,\"p50_ms\":%s,\"p99_ms\":%s,\"flushes\":%s}%n",
            commits, failed, seconds, percentile(sorted, 50), percentile(sorted, 99), counted);
    }

    /** The nearest-rank percentile in milliseconds; null without values. */
    private static String percentile(long[] sorted, int percent) {
        int rank = (int) (((long) sorted.length * percent + 99) / 100);
        return rank == 0 ? "null" : Double.toString(sorted[rank - 1] / 1e6);
    }

    static KafkaProducer<byte[], byte[]> producer(Map<String, Object> config, String transactionalId) {
        var all = new HashMap<>(config);
        all.put("transactional.id", transactionalId);
        all.putIfAbsent("linger.ms", 0);
        var producer = new KafkaProducer<>(all, new ByteArraySerializer(), new ByteArraySerializer());
        producer.initTransactions();
        return producer;
    }

    private KafkaConsumer<byte[], byte[]> consumer(Map<String, Object> more) {
        var all = new HashMap<>(config);
        all.putAll(Map.of("isolation.level", "read_committed", "enable.auto.commit", false));
        all.putAll(more);
        return new KafkaConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    private void fillInput() throws Exception {
        String bootstrap = (String) config.get("bootstrap.servers");
        if (!FILLED.add(bootstrap)) {
            return;
        }
        Records.create(bootstrap, INPUT.topic(), 1);
        try (var producer = producer(config, INPUT.topic())) {
            var record = new ProducerRecord<byte[], byte[]>(INPUT.topic(), VALUE);
            producer.beginTransaction();
            // Waits until the new partition has a leader, before several batches are in flight.
            producer.send(record).get();
            IntStream.range(1, INPUT_RECORDS).forEach(number -> producer.send(record));
            producer.commitTransaction();
        }
    }

    /** One producer. Returns the latencies of the transactions that ended in the measured phase. */
    private final class Worker implements Callable<LongStream> {
        private final int number;
        private KafkaProducer<byte[], byte[]> producer;
        private KafkaConsumer<byte[], byte[]> input;

        Worker(int number) {
            this.number = number;
            connect();
            if (load.equals("transform")) {
                // A long poll at the end of the input would delay the fetch after rewinding.
                input = consumer(Map.of("group.id", "commits-" + number,
                    "max.poll.records", TRANSFORM_RECORDS, "fetch.max.wait.ms", 0));
                input.assign(List.of(INPUT));
                input.seek(INPUT, 0);
                transaction(System.nanoTime());
            }
        }

        private void connect() {
            var own = new HashMap<>(config);
            if (load.equals("bulk") || load.equals("transform")) {
                // As in Kafka Streams: batches fill up, and the commit flushes the last one.
                own.put("linger.ms", 100);
            }
            if (load.equals("transform")) {
                // Kafka rejects a TxnOffsetCommit that meets the previous markers, and the default back-off is 100 ms.
                own.put("retry.backoff.ms", 1);
            }
            producer = producer(own, "commits-" + number);
            producer.partitionsFor(topic);
        }

        @Override
        public LongStream call() {
            var latencies = LongStream.builder();
            long started = System.nanoTime();
            for (long slot = number; ; slot += producers) {
                // The schedule does not slip after a slow transaction, which avoids coordinated omission.
                long due = rate == 0 ? System.nanoTime() : started + slot * 1_000_000_000 / rate;
                while (phase != Phase.OVER && due - System.nanoTime() > 0) {
                    LockSupport.parkNanos(Math.min(due - System.nanoTime(), POLL.toNanos()));
                }
                if (phase == Phase.OVER) {
                    break;
                }
                if (transaction(due) && phase == Phase.MEASURED) {
                    commits.increment();
                    latencies.add(System.nanoTime() - due);
                }
            }
            producer.close();
            if (input != null) {
                input.close();
            }
            return load.equals("visible") ? LongStream.empty() : latencies.build();
        }

        /** Returns whether the transaction committed. */
        private boolean transaction(long due) {
            try {
                producer.beginTransaction();
                switch (load) {
                    case "bulk" -> send(BULK_RECORDS, VALUE);
                    case "visible" -> send(partitions, ByteBuffer.allocate(VALUE.length).putLong(due).array());
                    case "transform" -> transform();
                    default -> send(partitions, VALUE);
                }
                producer.commitTransaction();
                return true;
            } catch (KafkaException problem) {
                System.err.println(config.get("bootstrap.servers") + ", producer " + number + ": " + problem);
                failed.increment();
                // A new producer also gets past fatal errors.
                producer.close(Duration.ZERO);
                connect();
                return false;
            }
        }

        private void transform() {
            if (input.position(INPUT) >= INPUT_RECORDS) {
                input.seek(INPUT, 0);
            }
            ConsumerRecords<byte[], byte[]> records = input.poll(Duration.ofMinutes(1));
            if (records.isEmpty()) {
                throw new IllegalStateException("no input at offset " + input.position(INPUT));
            }
            records.forEach(record -> producer.send(output((int) record.offset(), record.value())));
            producer.sendOffsetsToTransaction(records.nextOffsets(), input.groupMetadata());
        }

        private void send(int records, byte[] value) {
            for (int index = 0; index < records; index++) {
                producer.send(output(index, value));
            }
        }

        private ProducerRecord<byte[], byte[]> output(int index, byte[] value) {
            return new ProducerRecord<>(topic, (number + index % partitions) % topicPartitions, null, value);
        }
    }

    /** A read_committed consumer. Returns the times from when a transaction was due until its records arrived. */
    private final class Watcher implements Callable<LongStream> {
        private final long created = System.nanoTime();
        private final KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("fetch.max.wait.ms", 100));

        Watcher() {
            var all = IntStream.range(0, topicPartitions).mapToObj(index -> new TopicPartition(topic, index)).toList();
            consumer.assign(all);
            consumer.seekToEnd(all);
            all.forEach(consumer::position);
        }

        @Override
        public LongStream call() {
            var latencies = LongStream.builder();
            while (phase != Phase.OVER) {
                for (var record : consumer.poll(POLL)) {
                    long due = ByteBuffer.wrap(record.value()).getLong();
                    // An older record belongs to the previous sample.
                    if (phase == Phase.MEASURED && due - created > 0) {
                        latencies.add(System.nanoTime() - due);
                    }
                }
            }
            consumer.close();
            return latencies.build();
        }
    }
}
