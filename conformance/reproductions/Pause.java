import com.sun.jdi.Bootstrap;
import com.sun.jdi.Location;
import com.sun.jdi.Method;
import com.sun.jdi.VirtualMachine;
import com.sun.jdi.event.EventSet;
import com.sun.jdi.request.EventRequest;
import java.util.concurrent.TimeoutException;

/** Suspends one thread of this JVM at a breakpoint, as the operating system's scheduler could. It changes no code or data. */
final class Pause {
    private static VirtualMachine machine;

    private final EventRequest breakpoint;
    private EventSet hit;

    private Pause(Location location, int arrival) {
        breakpoint = machine.eventRequestManager().createBreakpointRequest(location);
        breakpoint.setSuspendPolicy(EventRequest.SUSPEND_EVENT_THREAD);
        breakpoint.addCountFilter(arrival);
        breakpoint.enable();
    }

    /** Suspends the next thread that enters the method. */
    static Pause atEntry(String type, String name) throws Exception {
        return atEntry(type, name, 1);
    }

    /** The same for a later call, counting from 1. */
    static Pause atEntry(String type, String name, int arrival) throws Exception {
        return new Pause(method(type, name).location(), arrival);
    }

    /** Suspends the next thread that reaches the method's last instruction. */
    static Pause atReturn(String type, String name) throws Exception {
        Method method = method(type, name);
        return new Pause(method.locationOfCodeIndex(method.bytecodes().length - 1), 1);
    }

    /** Suspends the thread whose name starts with the prefix, until the result is run. */
    static Harness.Call thread(String prefix) throws Exception {
        attach();
        var thread = machine.allThreads().stream().filter(candidate -> candidate.name().startsWith(prefix))
            .findAny().orElseThrow();
        thread.suspend();
        return thread::resume;
    }

    private static void attach() throws Exception {
        if (machine == null) {
            var connector = Bootstrap.virtualMachineManager().attachingConnectors().stream()
                .filter(candidate -> candidate.name().equals("com.sun.jdi.ProcessAttach")).findAny().orElseThrow();
            var arguments = connector.defaultArguments();
            arguments.get("pid").setValue(Long.toString(ProcessHandle.current().pid()));
            machine = connector.attach(arguments);
        }
    }

    private static Method method(String type, String name) throws Exception {
        attach();
        // The debugger sees only loaded classes.
        Class.forName(type);
        return machine.classesByName(type).get(0).methodsByName(name).get(0);
    }

    /** Waits until a thread is suspended. */
    Pause await() throws Exception {
        do {
            hit = machine.eventQueue().remove(Harness.TIMEOUT.toMillis());
            if (hit == null) {
                throw new TimeoutException(breakpoint.toString());
            }
        } while (hit.stream().noneMatch(event -> event.request() == breakpoint));
        return this;
    }

    void resume() {
        machine.eventRequestManager().deleteEventRequest(breakpoint);
        hit.resume();
    }

    /** Resumes the coordinator's scan for timed-out transactions. It has ended when the next one begins. */
    void finishTimeoutScan() throws Exception {
        resume();
        atEntry("kafka.coordinator.transaction.TransactionStateManager", "timedOutTransactions").await().resume();
    }
}
