import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.DefaultRecordBatch;
import org.apache.kafka.common.record.internal.FileRecords;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.coordinator.transaction.generated.TransactionLogKey;
import org.apache.kafka.coordinator.transaction.generated.TransactionLogValue;
import org.apache.kafka.storage.internals.log.FetchDataInfo;
import org.apache.kafka.storage.internals.log.LogOffsetMetadata;

/** The transaction log as a load finds it. Its layout, which the last word of the input names, must not change the result. */
final class Log {
    private static FileRecords segment;

    /** By their last offset. */
    private final TreeMap<Long, MemoryRecords> batches = new TreeMap<>();
    private final String layout;
    final long startOffset;
    long endOffset;
    long highWatermark;
    int reads;

    Log(List<SimpleRecord> records, String layout) {
        this.layout = layout;
        startOffset = layout.equals("compacted") ? 100 : 0;
        endOffset = startOffset;
        if (layout.equals("one-batch")) {
            // Another ID that has expired, and a record of a later release.
            var unknown = new SimpleRecord(new byte[] {0, 99}, new byte[] {0, 99});
            var all = new ArrayList<>(List.of(record("other", new TransactionLogValue()), unknown));
            all.addAll(records);
            all.add(record("other", null));
            add(MemoryRecords.withRecords(endOffset, Compression.NONE, all.toArray(SimpleRecord[]::new)));
        } else {
            for (SimpleRecord record : records) {
                leaveGap();
                highWatermark = endOffset;
                add(MemoryRecords.withRecords(endOffset, Compression.NONE, record));
            }
            leaveGap();
        }
        highWatermark = layout.equals("unreplicated") ? highWatermark : endOffset;
    }

    /** Without a value, it is a tombstone. */
    static SimpleRecord record(String id, TransactionLogValue value) {
        return new SimpleRecord(MessageUtil.toVersionPrefixedBytes((short) 0, new TransactionLogKey().setTransactionalId(id)),
            value == null ? null : MessageUtil.toVersionPrefixedBytes((short) 1, value));
    }

    /** The cleaner removes whole batches, and keeps the last one of a round even if that is empty. */
    private void leaveGap() {
        if (layout.equals("compacted")) {
            var header = ByteBuffer.allocate(DefaultRecordBatch.RECORD_BATCH_OVERHEAD);
            DefaultRecordBatch.writeEmptyHeader(header, (byte) 2, -1, (short) -1, -1, endOffset + 3, endOffset + 5, 0,
                TimestampType.CREATE_TIME, 0, false, false);
            add(MemoryRecords.readableRecords(header.flip()));
        }
    }

    private void add(MemoryRecords batch) {
        endOffset = batch.firstBatch().nextOffset();
        batches.put(endOffset - 1, batch);
    }

    FetchDataInfo read(long offset, boolean isOnlyReplicated) {
        var readable = batches.tailMap(offset).headMap(Math.max(offset, isOnlyReplicated ? highWatermark : endOffset)).values();
        if (!layout.equals("one-read")) {
            return new FetchDataInfo(new LogOffsetMetadata(offset), readable.stream().findFirst().orElse(MemoryRecords.EMPTY));
        }
        try {
            segment = segment == null ? FileRecords.open(File.createTempFile("segment", ".log")) : segment;
            segment.truncateTo(0);
            for (MemoryRecords batch : readable) {
                segment.append(batch);
            }
            return new FetchDataInfo(new LogOffsetMetadata(offset), segment);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
