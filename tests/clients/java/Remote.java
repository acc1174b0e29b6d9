import java.util.Scanner;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;

/** A producer that a test operates through standard input (see ../README.md). */
final class Remote {
    private Remote() {}

    static void run(String bootstrap, String transactionalId) {
        var producer = new Cluster(bootstrap, "").producer(transactionalId);
        System.out.println("ok");
        var commands = new Scanner(System.in);
        while (commands.hasNextLine()) {
            try {
                perform(producer, commands.nextLine().split(" "));
                System.out.println("ok");
            } catch (RuntimeException problem) {
                System.out.println("failed " + (problem + " " + problem.getCause()).replaceAll("\\s+", " "));
            }
        }
    }

    private static void perform(Producer<String, String> producer, String[] words) {
        switch (words[0]) {
            case "begin" -> producer.beginTransaction();
            case "send" -> producer.send(new ProducerRecord<>(words[1], Integer.valueOf(words[2]), null, words[3]));
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }
    }
}
