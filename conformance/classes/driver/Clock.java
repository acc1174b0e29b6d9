import java.util.function.Supplier;
import org.apache.kafka.common.utils.Time;

/** A clock that only its owner moves. */
final class Clock implements Time {
    long now;

    @Override
    public long milliseconds() {
        return now;
    }

    @Override
    public long nanoseconds() {
        return now * 1_000_000;
    }

    @Override
    public void sleep(long milliseconds) {}

    /** Releases up to 4.3 declare it. */
    public void waitObject(Object monitor, Supplier<Boolean> condition, long deadline) {
        throw Reflection.unsupported("Kafka waits for another thread");
    }
}
