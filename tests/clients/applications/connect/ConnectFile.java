import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.connect.cli.ConnectDistributed;
import org.apache.kafka.connect.runtime.Herder;
import org.apache.kafka.connect.runtime.rest.entities.ConnectorInfo;
import org.apache.kafka.connect.storage.StringConverter;
import org.apache.kafka.connect.util.FutureCallback;

/**
 * A distributed worker that copies input.txt with an exactly-once source connector (KIP-618).
 * Arguments: HOST:PORT [REPLICATION_FACTOR].
 */
final class ConnectFile {
    private static final Map<String, String> CONNECTOR = Map.of(
        "name", "file",
        "connector.class", "org.apache.kafka.connect.file.FileStreamSourceConnector",
        "file", "input.txt",
        "topic", "output",
        "exactly.once.support", "required",
        "transaction.boundary", "interval",
        "transaction.boundary.interval.ms", "2000");

    private ConnectFile() {}

    public static void main(String[] args) throws Exception {
        var worker = new HashMap<String, String>();
        worker.put("bootstrap.servers", args[0]);
        worker.put("group.id", "connect");
        worker.put("listeners", "http://127.0.0.1:0");
        worker.put("exactly.once.source.support", "enabled");
        worker.put("key.converter", StringConverter.class.getName());
        worker.put("value.converter", StringConverter.class.getName());
        worker.put("plugin.discovery", "service_load");
        worker.put("scheduled.rebalance.max.delay.ms", "0");
        for (var client : new String[] {"", "producer.", "consumer.", "admin."}) {
            Security.addTo(Map.of()).forEach((key, value) -> worker.put(client + key, value.toString()));
        }
        for (var store : new String[] {"config", "offset", "status"}) {
            worker.put(store + ".storage.topic", "connect-" + store);
            if (args.length > 1) {
                worker.put(store + ".storage.replication.factor", args[1]);
            }
        }

        var connect = new ConnectDistributed().startConnect(worker);
        var created = new FutureCallback<Herder.Created<ConnectorInfo>>();
        connect.herder().putConnectorConfig("file", CONNECTOR, true, created);
        created.get();
        connect.awaitStop();
    }
}
