import java.lang.invoke.MethodType;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Binds calls and stubs by name, because Kafka's internal signatures differ between releases. */
final class Reflection {
    interface Handler {
        Object handle(String method, Class<?> returnType, Object[] arguments);
    }

    private static final Map<List<Object>, Executable> TARGETS = new HashMap<>();
    private static final Map<Executable, Class<?>[]> PARAMETERS = new HashMap<>();
    private static final Map<Class<?>, Constructor<?>> STUBS = new HashMap<>();
    private static final Map<Class<?>, List<Field>> FIELDS = new HashMap<>();

    /** Ends the run without a verdict. Kafka would catch an exception, and the result would look like a difference. */
    static Error unsupported(Object reason) {
        System.err.println(reason);
        Runtime.getRuntime().halt(2);
        return new AssertionError();
    }

    /** Calls a method, or a class's constructor. Each parameter takes the first remaining value of its type. */
    static Object call(Object receiver, String name, Object... values) {
        Executable target = TARGETS.computeIfAbsent(List.of(receiver instanceof Class ? receiver : receiver.getClass(), name),
            key -> Stream.<Executable>of(receiver instanceof Class<?> type ? type.getDeclaredConstructors()
                    : receiver.getClass().getDeclaredMethods())
                .filter(overload -> overload instanceof Constructor || overload.getName().equals(name))
                .filter(overload -> bind(overload, values) != null && overload.trySetAccessible())
                .max(Comparator.comparingInt(Executable::getParameterCount))
                .orElseThrow(() -> unsupported("unknown signature: " + key)));
        try {
            Object[] arguments = bind(target, values);
            return target instanceof Method method ? method.invoke(receiver, arguments)
                : ((Constructor<?>) target).newInstance(arguments);
        } catch (InvocationTargetException e) {
            if (e.getCause() instanceof RuntimeException cause) {
                throw cause;
            }
            throw unsupported(e.getCause());
        } catch (ReflectiveOperationException e) {
            throw unsupported(e);
        }
    }

    private static Object[] bind(Executable target, Object[] values) {
        var remaining = new ArrayList<>(Arrays.asList(values));
        var arguments = new ArrayList<>();
        for (Class<?> type : PARAMETERS.computeIfAbsent(target,
                key -> MethodType.methodType(void.class, target.getParameterTypes()).wrap().parameterArray())) {
            int index = 0;
            while (index < remaining.size() && !type.isInstance(remaining.get(index))) {
                index++;
            }
            if (index == remaining.size()) {
                return null;
            }
            arguments.add(remaining.remove(index));
        }
        return arguments.toArray();
    }

    /** Implements an interface, or instantiates a subclass that Launcher has generated. */
    static <T> T stub(Class<T> type, Handler handler) {
        if (type.isInterface()) {
            return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type},
                (proxy, method, arguments) -> handler.handle(method.getName(), method.getReturnType(), arguments)));
        }
        try {
            if (!STUBS.containsKey(type)) {
                STUBS.put(type, sun.reflect.ReflectionFactory.getReflectionFactory()
                    .newConstructorForSerialization(Class.forName(type.getSimpleName() + "Stub"), Object.class.getConstructor()));
            }
            Object stub = STUBS.get(type).newInstance();
            stub.getClass().getDeclaredField("handler").set(stub, handler);
            return type.cast(stub);
        } catch (ReflectiveOperationException e) {
            throw unsupported(e);
        }
    }

    /** The values of an object's fields, including any that a patch adds, except for times, locks and loggers. */
    static String fields(Object object) {
        var text = new StringBuilder();
        for (Field field : FIELDS.computeIfAbsent(object.getClass(), type -> Stream.of(type.getDeclaredFields())
                .filter(field -> !Modifier.isStatic(field.getModifiers()) && field.trySetAccessible())
                .filter(field -> !field.getName().matches(".*(Timestamp|Ms|[lL]ock|logger|\\$.*)")).toList())) {
            text.append(read(field, object)).append(' ');
        }
        return text.toString();
    }

    static Object read(Field field, Object object) {
        try {
            return field.get(object);
        } catch (IllegalAccessException e) {
            throw unsupported(e);
        }
    }
}
