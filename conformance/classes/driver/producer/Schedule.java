import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;

/**
 * One run: it takes the steps of a path, and then those that the search chooses. It may end fairly, without further faults.
 *
 * <p>A step is a call of the application, an iteration of the sender's loop, a response, or a fault, which starts with `!`.
 */
final class Schedule {
    interface Search {
        /** Returns the next step, or null for a fair end. `isBlocked` means that a call waits while no request is outstanding. */
        String visit(long fingerprint, Supplier<List<String>> steps, boolean isBlocked);
    }

    private static final List<String> BROKERS = List.of("0", "1", "2");
    /** Far more iterations of the sender than a transaction needs. */
    private static final int MAX_ITERATIONS = 40;

    final Cluster cluster = new Cluster();
    final Client client;
    final List<String> trace = new ArrayList<>();
    final Map<String, Future<?>> sends = new LinkedHashMap<>();
    /** Whether a fault so far justifies an abortable error. */
    boolean mayFail;
    /** Whether a batch has been retried, and one has expired, under TV1. */
    private boolean hasRetried;
    private boolean hasExpired;
    private final Network network;
    private final Application application;
    private final Iterator<String> path;
    private final Map<String, Long> deadlines = new LinkedHashMap<>();
    private Search search;
    private int version;
    private final boolean startsWithTv1;
    private final boolean mayUpgrade;
    private final boolean mayFence;
    private boolean hasCallTimedOut;

    Schedule(ProducerSearch.Scope scope, int version, boolean mayUpgrade, List<String> path, Search search) {
        this.path = path.iterator();
        this.search = search;
        this.version = version;
        startsWithTv1 = version == 1;
        this.mayUpgrade = mayUpgrade;
        mayFence = scope.fences();
        network = new Network(scope.brokers());
        network.advertise(version);
        client = new Client(network, result -> await(() -> result.isCompleted() || hasCallTimedOut, null));
        application = new Application(this, scope.transactions(), scope.writes());
    }

    /** Returns the violation, if there is one. */
    String run() {
        try {
            application.run();
            return null;
        } catch (Application.Stop stop) {
            if (stop.getMessage() == null) {
                return null;
            }
            // The circumstances tell a known defect from another cause of its symptom.
            return stop.getMessage() + (startsWithTv1 && hasRetried && hasExpired ? ", after a TV1 batch failed and expired"
                : cluster.isFenced ? ", after fencing" : "");
        }
    }

    /** Runs other steps until the application makes one of these calls. */
    String nextCall(List<String> calls) {
        for (String step = next(calls); step != null; step = next(calls)) {
            if (calls.contains(step)) {
                return step;
            }
            apply(step);
        }
        return calls.get(0);
    }

    /** Runs other steps while the application waits. */
    void await(BooleanSupplier isDone, String violation) {
        for (int iterations = 0; !isDone.getAsBoolean();) {
            String step = next(List.of("!timeout"));
            if (step != null) {
                apply(step);
            } else if (++iterations == 2 * MAX_ITERATIONS) {
                throw new Application.Stop(violation == null ? application.call() + " never returns" : violation);
            } else if (iterations == MAX_ITERATIONS && mayFail) {
                // A batch behind a failed one may be retried until it expires.
                apply("!expire all");
                apply("sender");
            } else {
                apply(network.outstanding.isEmpty() ? "sender"
                    : "respond " + network.outstanding.get(0).envelope().destination() + " NONE");
            }
        }
    }

    /** Offers the search a last state, which has no steps. */
    void endSearch() {
        next(List.of());
    }

    /** Null if the run is to end fairly. */
    private String next(List<String> calls) {
        if (path.hasNext()) {
            return path.next();
        }
        if (search == null) {
            return null;
        }
        var state = new ArrayList<>(List.of(client.sender, client.manager, cluster, application.state(), network.isUnreachable,
            version, mayFail, startsWithTv1 && hasRetried, hasExpired));
        sends.forEach((value, result) -> state.add(result.isDone() ? hasSucceeded(value) : isOverdue(value) ? "overdue" : ""));
        BROKERS.forEach(broker -> network.sentTo(broker).forEach(request -> state.add(request.text())));
        String step = search.visit(Fingerprint.of(state), () -> calls.isEmpty() ? calls : steps(calls),
            calls.contains("!timeout") && network.outstanding.isEmpty());
        search = step == null ? null : search;
        return step;
    }

    /** The steps other than the sender's, which is always possible. */
    private List<String> steps(List<String> calls) {
        var steps = new ArrayList<>(calls);
        // The partitions are interchangeable.
        if (sends.isEmpty()) {
            steps.remove("send p1");
        }
        for (String broker : BROKERS) {
            network.sentTo(broker).stream().findFirst().ifPresent(request -> {
                steps.add("respond " + broker + " NONE");
                steps.addAll(List.of("!lose " + broker + " request", "!lose " + broker + " response"));
                Cluster.faults(request.body().apiKey()).forEach(error -> steps.add("!respond " + broker + " " + error.name()));
            });
        }
        int running = runningDeadlines().size();
        if (running > 0) {
            steps.addAll(List.of("!expire all", "!expire unreachable"));
        }
        if (running > 1) {
            steps.add("!expire oldest");
        }
        if (mayFence && !cluster.isFenced) {
            steps.add("!fence");
        }
        if (mayUpgrade && version == 1) {
            steps.add("!upgrade");
        }
        return steps;
    }

    private void apply(String step) {
        String[] words = step.replace("!", "").split(" ");
        try {
            switch (words[0]) {
                case "sender" -> runSender();
                case "respond" -> respond(network.sentTo(words[1]).get(0), Errors.valueOf(words[2]));
                case "lose" -> disconnect(network.sentTo(words[1]), words[2]);
                case "expire" -> expire(words[1]);
                case "timeout" -> hasCallTimedOut = true;
                case "fence" -> {
                    trace.add("another instance fences the producer");
                    cluster.fence();
                }
                case "upgrade" -> {
                    trace.add("the cluster upgrades to tv2");
                    network.advertise(++version);
                }
                default -> throw Reflection.unsupported("the producer is not deterministic: " + step + " after " + trace);
            }
        } catch (RuntimeException e) {
            trace.add("the sender throws " + e);
            throw new Application.Stop("the sender throws " + e.getClass().getSimpleName());
        }
    }

    private void runSender() {
        int earlier = network.outstanding.size();
        Reflection.call(client.sender, "runOnce");
        for (var request : List.copyOf(network.outstanding.subList(earlier, network.outstanding.size()))) {
            // The sender does nothing else until this response, so delaying it would only multiply the states.
            if (request.body().apiKey() == ApiKeys.FIND_COORDINATOR) {
                network.complete(request, cluster.respond(request.body(), request.batches(), Errors.NONE));
            } else {
                trace.add("-> " + request.text());
            }
        }
        network.isUnreachable &= !network.hasRefused;
        network.hasRefused = false;
    }

    private void respond(Network.Request request, Errors fault) {
        var response = cluster.respond(request.body(), request.batches(), fault);
        var errors = response.errorCounts().keySet().stream().filter(error -> error != Errors.NONE).sorted().toList();
        trace.add("<- " + request.body().apiKey().name + (errors.isEmpty() ? "" : " " + errors));
        mayFail |= fault != Errors.NONE && !(fault.exception() instanceof RetriableException);
        hasRetried |= request.body().apiKey() == ApiKeys.PRODUCE && !errors.isEmpty();
        network.complete(request, response);
    }

    private void disconnect(List<Network.Request> requests, String lost) {
        trace.add("the connection closes, and the " + requests.get(0).body().apiKey().name + " " + lost + " is lost");
        if (lost.equals("response")) {
            cluster.respond(requests.get(0).body(), requests.get(0).batches(), Errors.NONE);
        }
        for (var request : requests) {
            hasRetried |= request.body().apiKey() == ApiKeys.PRODUCE;
            network.complete(request, null);
        }
    }

    private void expire(String which) {
        var running = runningDeadlines();
        if (running.isEmpty()) {
            return;
        }
        network.clock.now = running.get(which.equals("oldest") ? 0 : running.size() - 1);
        network.isUnreachable = which.equals("unreachable");
        trace.add("delivery.timeout.ms passes" + (which.equals("oldest") ? " for the oldest send" : "")
            + (network.isUnreachable ? " while no leader is reachable" : ""));
        mayFail = true;
        hasExpired = true;
    }

    private boolean isOverdue(String value) {
        return deadlines.get(value) <= network.clock.now;
    }

    /** Those of the incomplete sends that are still to pass, earliest first. */
    private List<Long> runningDeadlines() {
        var running = sends.keySet().stream().filter(value -> !sends.get(value).isDone() && !isOverdue(value));
        return running.map(deadlines::get).toList();
    }

    void sent(String value, Future<?> result) {
        sends.put(value, result);
        deadlines.put(value, network.clock.now++ + Client.DELIVERY_TIMEOUT_MS);
    }

    /** Whether the last call has exceeded max.block.ms. */
    boolean takeCallTimeout() {
        boolean result = hasCallTimedOut;
        hasCallTimedOut = false;
        return result;
    }

    /** Offsets have no future, so they count as successful. */
    boolean hasSucceeded(String value) {
        var result = sends.get(value);
        try {
            return result == null || result.isDone() && result.get() != null;
        } catch (ExecutionException | InterruptedException e) {
            return false;
        }
    }

    /** TV1 transactions share an epoch, so by design an expired batch can still join the next one (KAFKA-12671). */
    boolean mayArriveLate(String value) {
        return startsWithTv1 && hasExpired && !hasSucceeded(value);
    }
}
