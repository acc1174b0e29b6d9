import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;

/**
 * Runs mutual TLS handshakes in memory with the engine that Kafka's brokers and clients use. Each input line has the
 * protocol, the server's key store and trust store, and the client's, separated by tabs. Each output line is
 * "accepted", or "rejected" with the reason.
 */
public final class Handshakes {
    private static final int BUFFER_BYTES = 1 << 16;
    private static final int ROUNDS = 30;

    private Handshakes() {
    }

    public static void main(String[] arguments) throws Exception {
        // Kafka keeps a PEM key in a PKCS#12 store in memory, whose key derivation would take most of the time.
        System.setProperty("keystore.pkcs12.keyPbeIterationCount", "1");
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            var fields = line.split("\t");
            try (var server = factory(fields[0], fields[1], fields[2]);
                var client = factory(fields[0], fields[3], fields[4])) {
                handshake(
                    client.createClientSslEngine("localhost", 1, "https"),
                    server.createServerSslEngine("localhost", 2));
                System.out.println("accepted");
            } catch (SSLException | KafkaException error) {
                System.out.println("rejected " + error.toString().replace('\n', ' '));
            }
        }
    }

    private static DefaultSslEngineFactory factory(String protocol, String keyStore, String trustStore) {
        var properties = new HashMap<String, Object>(Map.of(
            "ssl.enabled.protocols", protocol,
            "ssl.keystore.location", keyStore,
            "ssl.truststore.location", trustStore,
            "ssl.truststore.type", "PEM"));
        if (keyStore.endsWith(".pem")) {
            properties.put("ssl.keystore.type", "PEM");
        } else {
            properties.put("ssl.keystore.password", "changeit");
        }
        var configs = new HashMap<>(new ConfigDef().withClientSslSupport().parse(properties));
        configs.put("ssl.client.auth", "required");
        var factory = new DefaultSslEngineFactory();
        factory.configure(configs);
        return factory;
    }

    private static void handshake(SSLEngine client, SSLEngine server) throws SSLException {
        var toServer = ByteBuffer.allocate(BUFFER_BYTES);
        var toClient = ByteBuffer.allocate(BUFFER_BYTES);
        var received = ByteBuffer.allocate(BUFFER_BYTES);
        var request = ByteBuffer.wrap(new byte[] {1});
        for (int round = 0; round < ROUNDS && received.position() == 0; round++) {
            step(client, request, toServer, toClient, ByteBuffer.allocate(BUFFER_BYTES));
            step(server, ByteBuffer.allocate(0), toClient, toServer, received);
        }
        if (received.position() == 0) {
            throw new IllegalStateException("the handshake neither completed nor failed");
        }
    }

    private static void step(SSLEngine engine, ByteBuffer data, ByteBuffer out, ByteBuffer in, ByteBuffer received)
        throws SSLException {
        engine.wrap(data, out);
        engine.unwrap(in.flip(), received);
        in.compact();
        for (var task = engine.getDelegatedTask(); task != null; task = engine.getDelegatedTask()) {
            task.run();
        }
    }
}
