import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.callback.PasswordCallback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;

/** SASL_SSL, if the environment asks for it (see ../README.md). */
final class Security {
    /** Without this class, the client's own callback handler calls Subject.getSubject, which throws since JDK 24. */
    private static final String JDK_24_SUPPORT = "/org/apache/kafka/common/internals/SecurityManagerCompatibility.class";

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
        if (AuthenticateCallbackHandler.class.getResource(JDK_24_SUPPORT) == null) {
            secured.put("sasl.client.callback.handler.class", Credentials.class.getName());
        }
        return secured;
    }

    /** Gives kafka-clients 3.7.2 the user and password of its JAAS configuration. */
    public static final class Credentials implements AuthenticateCallbackHandler {
        private Map<String, ?> options;

        @Override
        public void configure(Map<String, ?> configs, String mechanism, List<AppConfigurationEntry> entries) {
            options = entries.getFirst().getOptions();
        }

        @Override
        public void handle(Callback[] callbacks) throws UnsupportedCallbackException {
            for (Callback callback : callbacks) {
                switch (callback) {
                    case NameCallback name -> name.setName((String) options.get("username"));
                    case PasswordCallback password -> password.setPassword(((String) options.get("password")).toCharArray());
                    default -> throw new UnsupportedCallbackException(callback);
                }
            }
        }

        @Override
        public void close() {
        }
    }
}
