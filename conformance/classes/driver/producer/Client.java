import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.apache.kafka.clients.KafkaClient;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.RoundRobinPartitioner;
import org.apache.kafka.clients.producer.internals.BufferPool;
import org.apache.kafka.clients.producer.internals.ProducerInterceptors;
import org.apache.kafka.clients.producer.internals.RecordAccumulator;
import org.apache.kafka.clients.producer.internals.Sender;
import org.apache.kafka.clients.producer.internals.SenderMetricsRegistry;
import org.apache.kafka.clients.producer.internals.TransactionManager;
import org.apache.kafka.clients.producer.internals.TransactionalRequestResult;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.metrics.Measurable;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.Sensor;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.internals.LogContext;
import org.slf4j.Logger;
import org.slf4j.helpers.NOPLogger;

/** Kafka's producer without its thread, sockets, logs and metrics. It has no backoff, and does not linger. */
final class Client {
    static final int DELIVERY_TIMEOUT_MS = 120_000;
    static final LogContext NO_LOG = new LogContext() {
        @Override
        public Logger logger(Class<?> type) {
            return NOPLogger.NOP_LOGGER;
        }
    };
    private static final int BATCH_SIZE = 256;
    private static final ProducerConfig CONFIG = new ProducerConfig(Map.of("bootstrap.servers", "127.0.0.1:0", "max.block.ms", 0,
        "key.serializer", StringSerializer.class, "value.serializer", StringSerializer.class));
    private static final Metrics METRICS = new Metrics();
    /** A run may end before it returns its buffers. */
    private static final Object POOL = Reflection.call(BufferPool.class, "new", 1L << 40, BATCH_SIZE, METRICS, new Clock(), "");
    /** Registering the sender's metrics would take most of a search's time. An expired sensor accepts none. */
    private static final SenderMetricsRegistry NO_METRICS = new SenderMetricsRegistry(METRICS) {
        private final Sensor expired = METRICS.sensor("", null, -1, Sensor.RecordingLevel.TRACE);

        @Override
        public Sensor sensor(String name) {
            return expired;
        }

        @Override
        public Sensor getSensor(String name) {
            return expired;
        }

        @Override
        public void addMetric(MetricName name, Measurable measurable) {}
    };

    final KafkaProducer<String, String> producer;
    final Object manager;
    /** It leads to the accumulator. */
    final Object sender;

    /** `block` runs whenever a call of the producer is about to wait for a result. */
    @SuppressWarnings("unchecked")
    Client(Network network, Consumer<TransactionalRequestResult> block) {
        manager = Reflection.call(TransactionManager.class, "new", NO_LOG, "id", 900_000, 0L, network.versions,
            network.metadata, false);
        var accumulator = Reflection.call(RecordAccumulator.class, "new", NO_LOG, BATCH_SIZE, Compression.NONE, 0, 0L, 0L,
            DELIVERY_TIMEOUT_MS, new Metrics(), "", network.clock, network.versions, manager, POOL);
        sender = Reflection.call(Sender.class, "new", NO_LOG, Reflection.stub(KafkaClient.class, network), network.metadata,
            accumulator, false, 1 << 20, (short) -1, Integer.MAX_VALUE, NO_METRICS, network.clock, 30_000, 0L, manager,
            network.versions);
        var blockingManager = Reflection.stub(TransactionManager.class, (method, type, arguments) -> {
            Object result = Reflection.call(manager, method, arguments);
            if (result instanceof TransactionalRequestResult pending) {
                block.accept(pending);
            }
            return result;
        });
        var serializer = new StringSerializer();
        var interceptors = Reflection.call(ProducerInterceptors.class, "new", List.of(), METRICS);
        producer = (KafkaProducer<String, String>) Reflection.call(KafkaProducer.class, "new", CONFIG, NO_LOG, METRICS,
            serializer, serializer, network.metadata, accumulator, blockingManager, sender, interceptors,
            new RoundRobinPartitioner(), network.clock, Thread.currentThread(), Optional.empty());
    }
}
