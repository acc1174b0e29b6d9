import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.ToolProvider;

/**
 * Compiles a driver against the Kafka on the classpath, and runs it. The arguments are the directory of the sources, the driver's
 * class, and the classes that it needs stubs of, separated by commas.
 */
public final class Launcher {
    private static final Pattern IMPORT = Pattern.compile("(?<=import )((?:org\\.apache\\.)?kafka[a-z.]*)\\.(\\w+)(?=;)");
    /** Where other releases than 4.4.0 have the imported classes. */
    private static final List<String> PACKAGES = List.of("kafka.coordinator.transaction", "kafka.server",
        "kafka.server.metadata", "kafka.cluster", "org.apache.kafka.common.record", "org.apache.kafka.common.utils",
        "org.apache.kafka.coordinator.transaction");

    public static void main(String[] arguments) throws Exception {
        Path directory = Path.of(arguments[0]);
        var options = new ArrayList<>(List.of("-proc:none", "-nowarn", "-Xmaxerrs", "1", "-XDignore.symbol.file"));
        for (Path file : Files.list(directory).filter(path -> path.toString().matches(".*(?<!Launcher)\\.java")).toList()) {
            String source = IMPORT.matcher(Files.readString(file)).replaceAll(match -> locate(match.group(1), match.group(2)));
            options.add(Files.writeString(file, source).toString());
        }
        var stubs = new StringBuilder();
        for (String name : arguments[2].split(",")) {
            stubs.append(subclass(name.substring(0, name.lastIndexOf('.')), name.substring(name.lastIndexOf('.') + 1)));
        }
        options.add(Files.writeString(directory.resolve("Stubs.java"), stubs).toString());
        if (ToolProvider.getSystemJavaCompiler().run(null, System.err, System.err, options.toArray(String[]::new)) != 0) {
            System.exit(2);
        }
        var loader = new URLClassLoader(new URL[] {directory.toUri().toURL()});
        ((Runnable) loader.loadClass(arguments[1]).getConstructor().newInstance()).run();
    }

    private static String locate(String usualPackage, String name) {
        // 4.0 has two classes named UnifiedLog, and uses the one in kafka.log.
        return Stream.concat(Stream.of("kafka.log", usualPackage), PACKAGES.stream()).map(prefix -> prefix + "." + name)
            .filter(candidate -> ClassLoader.getSystemResource(candidate.replace('.', '/') + ".class") != null)
            .findFirst().orElseThrow(() -> new NoClassDefFoundError(usualPackage + "." + name));
    }

    /** The source of a subclass that forwards every method to a Reflection.Handler. Its constructor never runs. */
    private static String subclass(String usualPackage, String name) throws ClassNotFoundException {
        Class<?> type = Class.forName(locate(usualPackage, name), false, ClassLoader.getSystemClassLoader());
        var nulls = Stream.of(type.getConstructors()[0].getParameterTypes())
            .map(parameter -> "(" + parameter.getCanonicalName() + ") (Object) null").toList();
        var source = new StringBuilder(
            "class %sStub extends %s { Reflection.Handler handler; %1$sStub() throws Exception { super(%s); }"
            .formatted(name, type.getName(), String.join(",", nulls)));
        for (Method method : type.getDeclaredMethods()) {
            // Scala computes default arguments in methods with a dollar sign.
            if ((method.getModifiers() & ~Modifier.SYNCHRONIZED) != Modifier.PUBLIC || method.getName().contains("$")) {
                continue;
            }
            var parameters = new StringJoiner(",");
            var values = new StringJoiner(",");
            for (var parameter : method.getParameters()) {
                parameters.add(parameter.getType().getCanonicalName() + " " + parameter.getName());
                values.add(parameter.getName());
            }
            String result = method.getReturnType().getCanonicalName();
            source.append("%npublic %s %s(%s) { %s handler.handle(\"%2$s\", %1$s.class, new Object[] {%s}); }"
                .formatted(result, method.getName(), parameters, result.equals("void") ? "" : "return (" + result + ")", values));
        }
        return source + "}\n";
    }
}
