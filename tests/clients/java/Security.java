import java.util.HashMap;
import java.util.Map;

/** SASL_SSL, if the environment asks for it (see ../README.md). */
final class Security {
    private Security() {
    }

    static Map<String, Object> addTo(Map<String, Object> settings) {
        String mechanism = System.getenv("TEST_SASL_MECHANISM");
        if (mechanism == null) {
            return settings;
        }
        String login = "org.apache.kafka.common.security.%s required username='%s' password='%s';".formatted(
            mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule",
            System.getenv("TEST_SASL_USERNAME"),
            System.getenv("TEST_SASL_PASSWORD"));
        var secured = new HashMap<>(settings);
        secured.put("security.protocol", "SASL_SSL");
        secured.put("ssl.truststore.type", "PEM");
        secured.put("ssl.truststore.location", System.getenv("TEST_SSL_CA"));
        secured.put("sasl.mechanism", mechanism);
        secured.put("sasl.jaas.config", login);
        return secured;
    }
}
