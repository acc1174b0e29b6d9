import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import kafka.cluster.Partition;
import kafka.server.ReplicaManager;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.requests.ProduceResponse;
import org.apache.kafka.coordinator.transaction.generated.TransactionLogValue;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import scala.jdk.javaapi.CollectionConverters;

/** The rest of the broker, as the coordinator sees it: a scheduler, and the replica of the transaction log. */
final class Broker implements Reflection.Handler {
    record Append(SimpleRecord record, Consumer<Errors> callback) {}

    private static final List<String> STATES = List.of("Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit",
        "CompleteAbort", "Dead", "PrepareEpochFence");
    private static final int MAX_READS = 1000;
    private static final LogConfig LOG_CONFIG = new LogConfig(Map.of());
    private static final boolean CALLBACK_TAKES_JAVA_MAP = Stream.of(ReplicaManager.class.getMethods())
        .anyMatch(method -> method.toGenericString().matches(".*appendRecords\\(.*Function1<java.util.Map.*"));

    final List<SimpleRecord> log = new ArrayList<>();
    final List<Append> appends = new ArrayList<>();
    final List<Runnable> loads = new ArrayList<>();
    final Map<Object, Runnable> timers = new HashMap<>();
    final List<String> output = new ArrayList<>();
    /** Those who wait for the high watermark. */
    final List<Object> listeners = new ArrayList<>();
    long nextProducerId;
    int leaderEpoch;
    boolean isLeader;
    boolean isSenderAwake;
    /** The last word of the input, which may name a fault or a layout of the log. */
    private String fault = "";
    private Log view;
    private final Partition partition = Reflection.stub(Partition.class, this);
    private final UnifiedLog unifiedLog = Reflection.stub(UnifiedLog.class, this);

    void beginStep(String lastWord) {
        output.clear();
        fault = lastWord;
        view = null;
        isSenderAwake = false;
    }

    Log view() {
        view = view == null ? new Log(log, fault) : view;
        return view;
    }

    @Override
    public Object handle(String method, Class<?> returnType, Object[] arguments) {
        if (method.equals("read") && fault.equals("CORRUPT_MESSAGE")) {
            throw Errors.CORRUPT_MESSAGE.exception();
        }
        if (method.equals("read") && ++view().reads > MAX_READS) {
            output.add("thread loops: the load does not pass offset " + arguments[0]);
            throw new IllegalStateException("the load does not end");
        }
        try {
            Object result = result(method, arguments);
            return returnType == Optional.class ? Optional.ofNullable(result)
                : returnType == scala.Option.class ? scala.Option.apply(result)
                : returnType == scala.util.Either.class ? new scala.util.Right<>(result)
                : returnType.isPrimitive() ? result : returnType.cast(result);
        } catch (RuntimeException | LinkageError e) {
            throw Reflection.unsupported("the stub of " + method + " failed: " + e);
        }
    }

    private Object result(String method, Object[] arguments) {
        switch (method) {
            case "appendRecords" -> append(arguments);
            case "schedule" -> timers.put(arguments[0], (Runnable) arguments[1]);
            case "scheduleOnce" -> loads.add((Runnable) arguments[1]);
            case "wakeup" -> isSenderAwake = true;
            case "removeListener" -> listeners.remove(arguments[arguments.length - 1]);
            case "startup", "defaultActionQueue" -> { }
            default -> {
                return query(method, arguments);
            }
        }
        return null;
    }

    private Object query(String method, Object[] arguments) {
        return switch (method) {
            case "generateProducerId" -> nextProducerId++;
            case "topicIdPartition" -> new TopicIdPartition(Uuid.ONE_UUID, (TopicPartition) arguments[0]);
            case "getLogConfig", "config" -> LOG_CONFIG;
            case "onlinePartition", "getPartitionOrException", "getPartitionOrError" -> partition;
            case "isLeader" -> isLeader;
            case "getLeaderEpoch" -> leaderEpoch;
            case "getLog", "log", "localLog", "localLogOrException" -> unifiedLog;
            case "leaderLogIfLocal" -> isLeader ? unifiedLog : null;
            case "maybeAddListener" -> listeners.add(arguments[arguments.length - 1]);
            case "logStartOffset" -> view().startOffset;
            case "getLogEndOffset", "logEndOffset" -> view().endOffset;
            case "highWatermark" -> view().highWatermark;
            case "read" -> view().read((long) arguments[0], !arguments[2].toString().equals("LOG_END"));
            default -> throw Reflection.unsupported("the coordinator calls " + method + ", which has no stub");
        };
    }

    @SuppressWarnings("unchecked")
    private void append(Object[] arguments) {
        var entry = ((scala.collection.Map<Object, MemoryRecords>) arguments[4]).head();
        var callback = (scala.Function1<Object, ?>) arguments[5];
        for (var record : entry._2().records()) {
            appends.add(new Append(new SimpleRecord(record), error -> {
                var result = Map.of(entry._1(), new ProduceResponse.PartitionResponse(error));
                callback.apply(CALLBACK_TAKES_JAVA_MAP ? result : CollectionConverters.asScala(result));
            }));
            output.add("record " + (record.hasValue() ? decode(record.value()) : "tombstone") + " acks=" + arguments[1]);
        }
    }

    /** Uses only the generated schema, because the coordinator's own decoder is under test. */
    private static String decode(ByteBuffer bytes) {
        short format = bytes.getShort();
        var value = new TransactionLogValue(new ByteBufferAccessor(bytes), format);
        var topics = Stream.ofNullable(value.transactionPartitions()).flatMap(List::stream);
        return STATES.get(value.transactionStatus()) + " producer=" + value.producerId() + "/" + value.producerEpoch()
            + " previous_id=" + value.previousProducerId() + " next_id=" + value.nextProducerId()
            + Topics.describe(topics.flatMap(topic -> Topics.of(topic.topic(), topic.partitionIds())))
            + " version=tv" + Math.max(1, value.clientTransactionVersion()) + " format=" + format;
    }
}
