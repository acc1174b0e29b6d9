import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Future;
import org.slf4j.Logger;

/** An initialized producer of kafka-clients 3.7.2, in its own class loader. It uses TV1 on any cluster. */
final class OldProducer {
    private final ClassLoader loader;
    private final Object producer;
    private final String topic;

    OldProducer(Harness kafka) throws Exception {
        URL[] jars = {Path.of("target/old/kafka-clients-3.7.2.jar").toUri().toURL()};
        // Only the logging API is shared with the current release.
        loader = new URLClassLoader(jars, ClassLoader.getPlatformClassLoader()) {
            @Override
            protected Class<?> findClass(String name) throws ClassNotFoundException {
                return name.startsWith("org.slf4j.") ? Logger.class.getClassLoader().loadClass(name) : super.findClass(name);
            }
        };
        topic = kafka.name();
        var serializer = loader.loadClass("org.apache.kafka.common.serialization.StringSerializer");
        var config = Map.of("bootstrap.servers", kafka.bootstrap(), "transactional.id", kafka.name(),
            "key.serializer", serializer, "value.serializer", serializer,
            "request.timeout.ms", 10_000, "delivery.timeout.ms", 10_000);
        // The client looks up its default classes through the context class loader.
        Thread.currentThread().setContextClassLoader(loader);
        var type = loader.loadClass("org.apache.kafka.clients.producer.KafkaProducer");
        producer = type.getConstructor(Map.class).newInstance(config);
        Thread.currentThread().setContextClassLoader(OldProducer.class.getClassLoader());
        call("initTransactions");
    }

    void call(String method) throws Exception {
        producer.getClass().getMethod(method).invoke(producer);
    }

    /** The sender fails a batch's future before it records the error. An abort between the two would not bump the epoch. */
    void awaitError() throws Exception {
        var field = producer.getClass().getDeclaredField("transactionManager");
        field.setAccessible(true);
        var hasError = field.getType().getDeclaredMethod("hasError");
        hasError.setAccessible(true);
        Harness.await("an abortable error", () -> (boolean) hasError.invoke(field.get(producer)));
    }

    Future<?> send(int partition, String value) throws Exception {
        var type = loader.loadClass("org.apache.kafka.clients.producer.ProducerRecord");
        var constructor = type.getConstructor(String.class, Integer.class, Object.class, Object.class);
        var record = constructor.newInstance(topic, partition, null, value);
        return (Future<?>) producer.getClass().getMethod("send", type).invoke(producer, record);
    }
}
