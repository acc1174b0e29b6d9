import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs transactions until stdin closes, and prints each outcome as a JSON line. Arguments: HOST:PORT TOPIC PARTITIONS ID.
 * Transaction N sends "ID N 0" to each partition, and then "ID N 1"; "offsets" has their acknowledged offsets, in this order.
 * Times are Unix timestamps in milliseconds.
 */
public final class Load {
    private static final int ABORT_EVERY = 4;

    private final String bootstrap;
    private final String id;
    private KafkaProducer<String, String> producer;
    private final List<Future<RecordMetadata>> sent = new ArrayList<>();
    private boolean failed;
    private volatile boolean stopping;

    private Load(String bootstrap, String id) {
        this.bootstrap = bootstrap;
        this.id = id;
    }

    public static void main(String[] arguments) throws Exception {
        int partitions = Integer.parseInt(arguments[2]);
        new Cluster(arguments[0]).topicUnlessThere(arguments[1], partitions);
        var load = new Load(arguments[0], arguments[3]);
        var listener = new Thread(load::stopWithInput);
        listener.setDaemon(true);
        listener.start();
        load.run(arguments[1], partitions);
    }

    private void stopWithInput() {
        try {
            System.in.transferTo(OutputStream.nullOutputStream());
        } catch (IOException unreadable) {
            // A read error counts as EOF.
        }
        stopping = true;
    }

    private void run(String topic, int partitions) {
        connect();
        for (int number = 0; !stopping; number++) {
            long began = System.currentTimeMillis();
            String outcome = transaction(topic, partitions, number);
            System.out.printf(
                "{\"producer\":\"%s\",\"transaction\":%d,\"outcome\":\"%s\",\"began\":%d,\"ended\":%d,\"offsets\":%s,"
                    + "\"failed\":%b}%n",
                id, number, outcome, began, System.currentTimeMillis(), sent.stream().map(Load::offset).toList(),
                failed);
        }
        producer.close();
    }

    private String transaction(String topic, int partitions, int number) {
        boolean abort = number % ABORT_EVERY == ABORT_EVERY - 1;
        boolean asked = false;
        sent.clear();
        failed = false;
        try {
            producer.beginTransaction();
            for (int record = 0; record < 2 * partitions; record++) {
                String value = id + " " + number + " " + record / partitions;
                sent.add(producer.send(new ProducerRecord<>(topic, record % partitions, null, value)));
            }
            producer.flush();
            asked = !abort;
            end(abort);
            return abort ? "aborted" : "committed";
        } catch (KafkaException problem) {
            System.err.println(id + " " + number + ": " + problem);
            failed = true;
            // The next InitProducerId aborts any open transaction, so it cannot commit unless a commit was requested.
            producer.close(Duration.ZERO);
            connect();
            return asked ? "unknown" : "aborted";
        }
    }

    /** Null if the broker has not acknowledged the record. */
    private static Long offset(Future<RecordMetadata> sent) {
        try {
            return sent.isDone() && sent.get().hasOffset() ? sent.get().offset() : null;
        } catch (ExecutionException refused) {
            return null;
        } catch (InterruptedException interrupted) {
            throw new IllegalStateException(interrupted);
        }
    }

    /** After a timeout the outcome is unknown, and the same call may be retried. */
    private void end(boolean abort) {
        while (true) {
            try {
                if (abort) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
                return;
            } catch (TimeoutException late) {
                System.err.println(id + ": " + late);
            }
        }
    }

    private void connect() {
        while (true) {
            producer = new KafkaProducer<>(
                Map.of("bootstrap.servers", bootstrap, "transactional.id", id, "max.block.ms", 10_000),
                new StringSerializer(), new StringSerializer());
            try {
                producer.initTransactions();
                return;
            } catch (KafkaException problem) {
                System.err.println(id + ": " + problem);
                producer.close(Duration.ZERO);
            }
        }
    }
}
