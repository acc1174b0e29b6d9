import java.io.OutputStream;
import java.io.PrintStream;
import java.io.StringReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;

/** One run on an unmodified Kafka broker in this JVM. {@code name} is its transactional ID, group and two-partition topic. */
record Harness(String bootstrap, Admin admin, String name) {
    static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Properties CONFIG = new Properties();
    private static final String CLUSTER = Uuid.randomUuid().toString();
    private static KafkaRaftServer server;
    private static KafkaRaftServer secondBroker;

    interface Reproduction {
        String run(Harness kafka, boolean fault) throws Exception;
    }

    interface Call {
        void run() throws Exception;
    }

    /** Starts a broker, runs the control and then the fault, and exits with 1 unless they have these outcomes. */
    static void reproduce(int transactionVersion, Reproduction reproduction, String control, String fault) {
        boolean isAsExpected = true;
        try {
            String bootstrap = startBroker(transactionVersion);
            var admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
            System.out.println(reproduction.getClass().getNestHost().getName() + ", transaction.version " + transactionVersion);
            for (boolean hasFault : List.of(false, true)) {
                var kafka = new Harness(bootstrap, admin, hasFault ? "fault" : "control");
                admin.createTopics(List.of(new NewTopic(kafka.name, Map.of(0, List.of(1), 1, List.of(1))))).all().get();
                String outcome = reproduction.run(kafka, hasFault);
                String expected = hasFault ? fault : control;
                isAsExpected &= outcome.equals(expected);
                System.out.printf("  %s: %s%s%n", kafka.name, outcome, outcome.equals(expected) ? "" : "; EXPECTED " + expected);
            }
        } catch (Exception | LinkageError error) {
            error.printStackTrace();
            isAsExpected = false;
        }
        Runtime.getRuntime().halt(isAsExpected ? 0 : 1);
    }

    /** Adds a broker config. It must precede {@link #reproduce}. */
    static void configure(String key, String value) {
        CONFIG.setProperty(key, value);
    }

    private static String startBroker(int transactionVersion) throws Exception {
        Path directory = Files.createTempDirectory("kafka");
        var loopback = InetAddress.getByName("127.0.0.1");
        String text;
        String bootstrap;
        try (var broker = new ServerSocket(0, 1, loopback); var controller = new ServerSocket(0, 1, loopback)) {
            bootstrap = "127.0.0.1:" + broker.getLocalPort();
            text = """
                process.roles=broker,controller
                node.id=1
                listeners=PLAINTEXT://%s,CONTROLLER://127.0.0.1:%d
                controller.quorum.voters=1@127.0.0.1:%2$d
                controller.listener.names=CONTROLLER
                log.dirs=%s/data
                offsets.topic.replication.factor=1
                transaction.state.log.replication.factor=1
                transaction.state.log.min.isr=1
                # The rest saves time and memory.
                offsets.topic.num.partitions=1
                transaction.state.log.num.partitions=1
                transaction.abort.timed.out.transaction.cleanup.interval.ms=200
                group.consumer.assignment.interval.ms=0
                group.consumer.heartbeat.interval.ms=200
                group.consumer.min.heartbeat.interval.ms=200
                log.cleaner.dedupe.buffer.size=2097152
                """.formatted(bootstrap, controller.getLocalPort(), directory);
        }
        CONFIG.load(new StringReader(text));
        format(CONFIG, transactionVersion);
        server = start(CONFIG);
        return bootstrap;
    }

    private static void format(Properties config, int transactionVersion) throws Exception {
        Path file = Files.createTempFile("server", ".properties");
        try (var writer = Files.newBufferedWriter(file)) {
            config.store(writer, null);
        }
        String feature = "transaction.version=" + transactionVersion;
        String[] format = {"format", "-t", CLUSTER, "-c", file.toString(), "--feature", feature};
        StorageTool.execute(format, new PrintStream(OutputStream.nullOutputStream()));
    }

    private static KafkaRaftServer start(Properties config) {
        var started = new KafkaRaftServer(KafkaConfig.fromProps(config), Time.SYSTEM);
        started.startup();
        return started;
    }

    static void restartBroker(Call whileStopped) throws Exception {
        server.shutdown();
        whileStopped.run();
        server = start(CONFIG);
    }

    static void stopSecondBroker() {
        secondBroker.shutdown();
    }

    /** The first segment of broker 1's transaction log. */
    static Path transactionLog() {
        return Path.of(CONFIG.getProperty("log.dirs"), "__transaction_state-0", "00000000000000000000.log");
    }

    /** Sets the replicas of an internal topic and elects the first. Broker 2 starts when it is first needed. */
    void assign(String topic, Integer... replicas) throws Exception {
        if (secondBroker == null) {
            var config = (Properties) CONFIG.clone();
            config.putAll(Map.of("process.roles", "broker", "node.id", "2", "listeners", "PLAINTEXT://127.0.0.1:0",
                "log.dirs", Files.createTempDirectory("kafka").toString()));
            format(config, 2);
            secondBroker = start(config);
        }
        var partition = new TopicPartition(topic, 0);
        var reassignment = Optional.of(new NewPartitionReassignment(List.of(replicas)));
        admin.alterPartitionReassignments(Map.of(partition, reassignment)).all().get();
        await("the reassignment", () -> admin.listPartitionReassignments().reassignments().get().isEmpty());
        admin.electLeaders(ElectionType.PREFERRED, Set.of(partition)).partitions().get();
    }

    /** A new instance of the transactional ID. */
    KafkaProducer<String, String> producer(Map<String, Object> overrides) {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap, "transactional.id", name));
        config.putAll(overrides);
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    KafkaConsumer<String, String> consumer(Map<String, Object> overrides) {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap, "isolation.level", "read_committed",
            "auto.offset.reset", "earliest", "enable.auto.commit", false, "fetch.max.wait.ms", 50));
        config.putAll(overrides);
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    ProducerRecord<String, String> record(int partition, String value) {
        return new ProducerRecord<>(name, partition, null, value);
    }

    String state() throws Exception {
        return admin.describeTransactions(List.of(name)).description(name).get().state().toString();
    }

    void awaitMarkers() throws Exception {
        await("the markers", () -> !state().startsWith("Prepare"));
    }

    /** The values that a read_committed consumer receives from both partitions, once the markers are written. */
    String read() throws Exception {
        awaitMarkers();
        var values = new ArrayList<String>();
        try (var consumer = consumer(Map.of())) {
            for (var partition : List.of(new TopicPartition(name, 0), new TopicPartition(name, 1))) {
                consumer.assign(List.of(partition));
                long lastStableOffset = consumer.endOffsets(List.of(partition)).get(partition);
                await("the records", () -> {
                    consumer.poll(Duration.ofMillis(50)).forEach(record -> values.add(record.value()));
                    return consumer.position(partition) >= lastStableOffset;
                });
            }
        }
        return "read_committed returns " + values;
    }

    /** "succeeds", or the root cause of the call's exception. */
    static String attempt(Call call) throws Exception {
        try {
            call.run();
            return "succeeds";
        } catch (KafkaException | IllegalStateException | ExecutionException | TimeoutException error) {
            Throwable cause = error;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            return "throws " + cause.getClass().getSimpleName();
        }
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        for (var deadline = Instant.now().plus(TIMEOUT); !condition.call(); Thread.sleep(20)) {
            if (Instant.now().isAfter(deadline)) {
                throw new TimeoutException(what);
            }
        }
    }
}
