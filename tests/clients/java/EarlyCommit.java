import com.sun.jdi.Bootstrap;
import com.sun.jdi.BooleanValue;
import com.sun.jdi.ClassType;
import com.sun.jdi.IncompatibleThreadStateException;
import com.sun.jdi.IntegerValue;
import com.sun.jdi.VMDisconnectedException;
import com.sun.jdi.VirtualMachine;
import com.sun.jdi.event.EventSet;
import com.sun.jdi.event.MethodExitEvent;
import com.sun.jdi.request.EventRequest;

/**
 * Shows that Kafka's producer may end a transaction before it has written any of it: java EarlyCommit HOST:PORT TOPIC
 *
 * <p>The sender thread checks for unsent batches, and only then takes the next transactional request. In between, the
 * application may begin a transaction, send to it and commit. Under TV2 no AddPartitionsToTxn comes first, so EndTxn overtakes
 * the batch, and the broker has no transaction to end. A debugger pauses the sender thread at that point; the client is
 * unmodified. Prints the outcome of the second transaction.
 */
public final class EarlyCommit {
    private static final String INTERNALS = "org.apache.kafka.clients.producer.internals.";

    private final VirtualMachine machine;
    /** The sending thread where it has seen that nothing is left to write. */
    private EventSet held;

    private EarlyCommit(VirtualMachine machine) {
        this.machine = machine;
    }

    public static void main(String[] arguments) throws Exception {
        var connector = Bootstrap.virtualMachineManager().defaultConnector();
        var options = connector.defaultArguments();
        String classpath = System.getProperty("java.class.path");
        options.get("options").setValue("-Dorg.apache.logging.log4j.level=OFF -cp \"" + classpath + "\"");
        options.get("main").setValue("TwoTransactions " + String.join(" ", arguments));
        VirtualMachine machine = connector.launch(options);
        new EarlyCommit(machine).watch();
        machine.process().getErrorStream().transferTo(System.err);
        machine.process().getInputStream().transferTo(System.out);
    }

    private void watch() throws Exception {
        for (String type : new String[] {"RecordAccumulator", "TransactionManager"}) {
            var exits = machine.eventRequestManager().createMethodExitRequest();
            exits.addClassFilter(INTERNALS + type);
            exits.setSuspendPolicy(EventRequest.SUSPEND_EVENT_THREAD);
            exits.enable();
        }
        try {
            while (true) {
                EventSet events = machine.eventQueue().remove();
                if (held == null && events.stream().anyMatch(it -> it instanceof MethodExitEvent exit && isPlace(exit))) {
                    held = events;
                    application().setValue(application().fieldByName("goesOn"), machine.mirrorOf(true));
                    continue;
                }
                if (held != null && events.stream().anyMatch(it -> it instanceof MethodExitEvent exit
                        && exit.method().name().equals("beginCommit"))) {
                    held.resume();
                }
                events.resume();
            }
        } catch (VMDisconnectedException end) {
            // The application is done.
        }
    }

    /** Whether the sending thread has seen that no batch is left, between the two transactions. */
    private boolean isPlace(MethodExitEvent exit) {
        try {
            return exit.method().name().equals("hasIncomplete")
                && !((BooleanValue) exit.returnValue()).value()
                && exit.thread().frame(1).location().method().name().equals("maybeSendAndPollTransactionalRequest")
                && ((IntegerValue) application().getValue(application().fieldByName("committed"))).value() == 1;
        } catch (IncompatibleThreadStateException problem) {
            throw new IllegalStateException(problem);
        }
    }

    private ClassType application() {
        return (ClassType) machine.classesByName("TwoTransactions").get(0);
    }
}
