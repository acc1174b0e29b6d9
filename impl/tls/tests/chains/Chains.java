import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.Base64;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import sun.security.util.HostnameChecker;

/**
 * Validates chains with the trust manager that Kafka uses. Each input line has a server's host, or nothing for a client, then the
 * trusted certificates and the chain, separated by tabs. Each output line is "accepted", or "rejected" with the reason.
 */
public final class Chains {
    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            var fields = line.split("\t");
            try {
                validate(fields[0], certificates(fields[1]), certificates(fields[2]));
                System.out.println("accepted");
            } catch (CertificateException | RuntimeException error) {
                System.out.println("rejected " + error.toString().replaceAll("[^ -~]", " "));
            }
        }
    }

    private static void validate(String host, X509Certificate[] trusted, X509Certificate[] chain) throws Exception {
        var store = KeyStore.getInstance("JKS");
        store.load(null, null);
        for (var certificate : trusted) {
            store.setCertificateEntry("entry" + store.size(), certificate);
        }
        var factory = TrustManagerFactory.getInstance("PKIX");
        factory.init(store);
        var manager = (X509TrustManager) factory.getTrustManagers()[0];
        if (host.isEmpty()) {
            manager.checkClientTrusted(chain, "EC");
        } else {
            manager.checkServerTrusted(chain, "ECDHE_ECDSA");
            HostnameChecker.getInstance(HostnameChecker.TYPE_TLS).match(host, chain[0]);
        }
    }

    private static X509Certificate[] certificates(String list) throws CertificateException {
        var parts = list.split(",");
        var certificates = new X509Certificate[parts.length];
        for (int index = 0; index < parts.length; index++) {
            var bytes = new ByteArrayInputStream(Base64.getDecoder().decode(parts[index]));
            certificates[index] = (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(bytes);
        }
        return certificates;
    }
}
