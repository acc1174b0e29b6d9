import com.sun.tools.attach.VirtualMachine;
import java.io.IOException;
import javax.management.JMException;
import javax.management.MBeanServerConnection;
import javax.management.ObjectName;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;

/** The number of log flushes of a local Apache Kafka, from its metrics. */
final class Flushes {
    private final MBeanServerConnection kafka;
    private final ObjectName flushes;

    Flushes(String processId) throws Exception {
        var machine = VirtualMachine.attach(processId);
        try {
            // It listens on loopback only.
            var address = new JMXServiceURL(machine.startLocalManagementAgent());
            kafka = JMXConnectorFactory.connect(address).getMBeanServerConnection();
        } finally {
            machine.detach();
        }
        flushes = new ObjectName("kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs");
    }

    long count() throws IOException, JMException {
        return (Long) kafka.getAttribute(flushes, "Count");
    }
}
