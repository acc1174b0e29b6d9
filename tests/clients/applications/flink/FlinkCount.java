import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Counts words in keyed state with an EXACTLY_ONCE sink, and resumes from its latest checkpoint.
 * Arguments: HOST:PORT INCREMENTING|POOLING.
 */
final class FlinkCount {
    private static final Path CHECKPOINTS = Path.of("checkpoints").toAbsolutePath();

    private FlinkCount() {}

    public static void main(String[] args) throws Exception {
        var security = new Properties();
        security.putAll(Security.addTo(Map.of()));
        var source = KafkaSource.<String>builder()
            .setBootstrapServers(args[0])
            .setProperties(security)
            .setTopics("input")
            .setGroupId("flink")
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        var sink = KafkaSink.<String>builder()
            .setBootstrapServers(args[0])
            .setKafkaProducerConfig(security)
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("flink")
            .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(args[1]))
            // Flink's default of one hour exceeds transaction.max.timeout.ms.
            .setProperty("transaction.timeout.ms", "600000")
            .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder()
                .setTopic("output")
                .setValueSerializationSchema(new SimpleStringSchema())
                .build())
            .build();

        var environment = StreamExecutionEnvironment.createLocalEnvironment(2, config());
        environment.fromSource(source, WatermarkStrategy.noWatermarks(), "input")
            .map(line -> Tuple2.of(line.split(" ")[0], 1L))
            .returns(Types.TUPLE(Types.STRING, Types.LONG))
            .keyBy(count -> count.f0)
            .sum(1)
            .map(count -> count.f0 + " " + count.f1)
            .sinkTo(sink);
        environment.execute();
    }

    private static Configuration config() throws IOException {
        var config = new Configuration();
        config.setString("execution.checkpointing.interval", "1s");
        config.setString("execution.checkpointing.dir", CHECKPOINTS.toUri().toString());
        config.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        config.setString("rest.bind-address", "127.0.0.1");
        config.setString("jobmanager.bind-host", "127.0.0.1");
        config.setString("taskmanager.bind-host", "127.0.0.1");
        latestCheckpoint().ifPresent(it -> config.setString("execution.state-recovery.path", it.toUri().toString()));
        return config;
    }

    /** Complete checkpoints are JOB/chk-N/_metadata, and N keeps growing in a job that resumes. */
    private static Optional<Path> latestCheckpoint() throws IOException {
        try (var files = Files.walk(Files.createDirectories(CHECKPOINTS))) {
            return files.filter(file -> file.endsWith("_metadata"))
                .map(Path::getParent)
                .max(Comparator.comparing(it -> Long.valueOf(it.getFileName().toString().replace("chk-", ""))));
        }
    }
}
