import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.ToLongFunction;

/** A hash of the producer's fields, including any that a patch adds, except for times and counters without a bound. */
final class Fingerprint {
    private static final String FOLLOWED_CLASSES = "Cluster.*|.*\\.(producer\\.internals\\.(?!Buffer|BuiltIn|.*Met(ric|adata)).*"
        + "|MemoryRecordsBuilder|(?!Produce)\\w+Request\\$Builder)";
    /** Those that affect only timing, that differ between equivalent runs, or that lead to what another field does. */
    private static final String SKIPPED_FIELDS =
        ".*(Ms|[tT]imestamp|CorrelationId|Ratio|DrainIndex|ttempts.*|isRetry|transactionManager|incomplete|thunks|\\$.*)";
    private static final Map<Class<?>, ToLongFunction<Object>> FUNCTIONS = new HashMap<>();
    private static final Set<Object> ENCLOSING = Collections.newSetFromMap(new IdentityHashMap<>());

    static long of(Object value) {
        return value == null ? -1 : FUNCTIONS.computeIfAbsent(value.getClass(), type -> function(value)).applyAsLong(value);
    }

    private static ToLongFunction<Object> function(Object sample) {
        String name = sample.getClass().getName();
        if (sample instanceof Number && name.startsWith("java.util.concurrent")) {
            return value -> Long.signum(((Number) value).longValue());
        } else if (sample instanceof Number || name.matches(".*\\.(String|Boolean|TopicPartition|ProducerIdAndEpoch|\\w+Data)")) {
            return Object::hashCode;
        } else if (sample instanceof Enum) {
            return value -> ((Enum<?>) value).ordinal();
        } else if (sample instanceof CountDownLatch) {
            return value -> ((CountDownLatch) value).getCount();
        } else if (sample instanceof AtomicReference) {
            return value -> of(((AtomicReference<?>) value).get());
        } else if (sample instanceof Map) {
            return value -> ofElements(((Map<?, ?>) value).entrySet(), false);
        } else if (sample instanceof Map.Entry) {
            return value -> mix(of(((Map.Entry<?, ?>) value).getKey())) + of(((Map.Entry<?, ?>) value).getValue());
        } else if (sample instanceof Collection) {
            boolean isOrdered = !(sample instanceof Set);
            return value -> ofElements((Collection<?>) value, isOrdered);
        } else if (!name.matches(FOLLOWED_CLASSES)) {
            return value -> name.hashCode();
        }
        var fields = new ArrayList<Field>();
        for (Class<?> owner = sample.getClass(); owner != null; owner = owner.getSuperclass()) {
            fields.addAll(List.of(owner.getDeclaredFields()));
        }
        fields.removeIf(field -> Modifier.isStatic(field.getModifiers()) || field.getName().matches(SKIPPED_FIELDS)
            || !field.trySetAccessible());
        // Their own numbers are settings, or counters that a patch has added.
        if (name.matches(".*\\.(Sender|TransactionManager|RecordAccumulator)")) {
            fields.removeIf(field -> field.getType() == int.class || field.getType() == long.class);
        }
        return value -> ofFields(value, fields);
    }

    private static long ofElements(Collection<?> elements, boolean isOrdered) {
        long hash = 1;
        for (Object element : elements) {
            hash = (isOrdered ? mix(hash) : hash) + mix(of(element));
        }
        return hash;
    }

    private static long ofFields(Object object, List<Field> fields) {
        if (!ENCLOSING.add(object)) {
            return 0;
        }
        long hash = 1;
        for (Field field : fields) {
            hash = mix(hash) + of(Reflection.read(field, object));
        }
        ENCLOSING.remove(object);
        return hash;
    }

    private static long mix(long value) {
        long product = value * 0x9e3779b97f4a7c15L;
        return product ^ product >>> 29;
    }
}
