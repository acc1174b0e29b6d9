import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.common.message.AddOffsetsToTxnRequestData;
import org.apache.kafka.common.message.AddOffsetsToTxnResponseData;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData;
import org.apache.kafka.common.message.AddPartitionsToTxnResponseData;
import org.apache.kafka.common.message.EndTxnRequestData;
import org.apache.kafka.common.message.EndTxnResponseData;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.InitProducerIdResponseData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.ProduceResponseData;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData;
import org.apache.kafka.common.message.TxnOffsetCommitResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.FindCoordinatorRequest;
import org.apache.kafka.common.requests.FindCoordinatorResponse;
import org.apache.kafka.common.utils.Utils;

/** Brokers without defects, for one transactional ID. They decide which responses are possible, and what is committed. */
final class Cluster {
    record Batch(int partition, int epoch, int sequence, List<String> values) {}

    private static final long PRODUCER_ID = 42;
    private static final int OFFSETS_PARTITION = 2;

    /** The values that a read_committed consumer receives, and the committed offsets. */
    final List<String> committed = new ArrayList<>();
    boolean isFenced;
    private final List<String> uncommitted = new ArrayList<>();
    private final Set<Integer> partitions = new TreeSet<>();
    private final Set<Batch> written = new HashSet<>();
    private short epoch = -1;
    private Boolean lastResult;

    /** The errors that a healthy producer can get, one for each branch of its handlers. */
    static List<Errors> faults(ApiKeys api) {
        return switch (api) {
            case PRODUCE -> List.of(Errors.NOT_LEADER_OR_FOLLOWER, Errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
                Errors.INVALID_RECORD, Errors.MESSAGE_TOO_LARGE);
            case ADD_PARTITIONS_TO_TXN ->
                List.of(Errors.NOT_COORDINATOR, Errors.CONCURRENT_TRANSACTIONS, Errors.TOPIC_AUTHORIZATION_FAILED);
            case ADD_OFFSETS_TO_TXN ->
                List.of(Errors.NOT_COORDINATOR, Errors.CONCURRENT_TRANSACTIONS, Errors.GROUP_AUTHORIZATION_FAILED);
            case TXN_OFFSET_COMMIT ->
                List.of(Errors.NOT_COORDINATOR, Errors.COORDINATOR_LOAD_IN_PROGRESS, Errors.ILLEGAL_GENERATION);
            default -> List.of(Errors.NOT_COORDINATOR, Errors.CONCURRENT_TRANSACTIONS);
        };
    }

    /** Reads them when they are sent, because the producer reuses its buffers. */
    static List<Batch> batches(AbstractRequest request) {
        var batches = new ArrayList<Batch>();
        if (request.data() instanceof ProduceRequestData data) {
            for (var partition : data.topicData().iterator().next().partitionData()) {
                var batch = ((MemoryRecords) partition.records()).batches().iterator().next();
                var values = new ArrayList<String>();
                batch.forEach(record -> values.add(Utils.utf8(record.value())));
                batches.add(new Batch(partition.index(), batch.producerEpoch(), batch.baseSequence(), values));
            }
        }
        return batches;
    }

    static String describe(AbstractRequest request, List<Batch> batches) {
        var text = new StringBuilder(request.apiKey().name);
        batches.forEach(batch -> text.append(" " + batch.values + " epoch=" + batch.epoch + " sequence=" + batch.sequence));
        if (request.data() instanceof EndTxnRequestData data) {
            text.append(data.committed() ? " commit" : " abort").append(" epoch=" + data.producerEpoch());
        }
        return text.toString();
    }

    /** Another instance takes over the transactional ID. */
    void fence() {
        end(false);
        epoch++;
        isFenced = true;
    }

    /** Applies a request, unless it fails with `fault`. In a Produce request, that affects only the first batch. */
    AbstractResponse respond(AbstractRequest request, List<Batch> batches, Errors fault) {
        if (request instanceof FindCoordinatorRequest find) {
            return FindCoordinatorResponse.prepareResponse(fault, find.data().coordinatorKeys().get(0), Network.COORDINATOR);
        }
        // An error response has an entry for each entry of the request.
        var response = request.getErrorResponse(0, (fault == Errors.NONE ? Errors.PRODUCER_FENCED : fault).exception());
        if (response.data() instanceof ProduceResponseData data) {
            for (var result : data.responses().iterator().next().partitionResponses()) {
                var batch = batches.stream().filter(it -> it.partition == result.index()).findFirst().orElseThrow();
                var error = append(batch, request.version() >= 12, batch == batches.get(0) ? fault : Errors.NONE);
                result.setErrorCode(error.code()).setBaseOffset(error == Errors.NONE ? 0 : -1);
            }
        } else if (fault == Errors.NONE && !isFenced) {
            coordinate(request, response.data());
        } else if (fault == Errors.NONE && response.data() instanceof TxnOffsetCommitResponseData data) {
            data.topics().get(0).partitions().get(0).setErrorCode(Errors.INVALID_PRODUCER_EPOCH.code());
        }
        return response;
    }

    private Errors append(Batch batch, boolean addsPartition, Errors fault) {
        if (fault == Errors.NOT_LEADER_OR_FOLLOWER) {
            return fault;
        }
        Errors error = admit(batch.partition, batch.epoch, addsPartition);
        if (error != Errors.NONE) {
            return error;
        }
        var earlier = written.stream().filter(it -> it.partition == batch.partition && it.epoch == batch.epoch).toList();
        // A leader recognizes a duplicate by its sequence numbers alone.
        if (earlier.stream().anyMatch(it -> it.sequence == batch.sequence && it.values.size() == batch.values.size())) {
            return Errors.NONE;
        }
        if (fault == Errors.INVALID_RECORD || fault == Errors.MESSAGE_TOO_LARGE) {
            return fault;
        }
        if (batch.sequence != earlier.stream().mapToInt(it -> it.values.size()).sum()) {
            return Errors.OUT_OF_ORDER_SEQUENCE_NUMBER;
        }
        written.add(batch);
        uncommitted.addAll(batch.values);
        return fault;
    }

    /** Under TV2 a write adds its partition to the transaction. Under TV1 the leader verifies that the producer did. */
    private Errors admit(int partition, int producerEpoch, boolean addsPartition) {
        if (producerEpoch != epoch) {
            return Errors.INVALID_PRODUCER_EPOCH;
        }
        if (addsPartition) {
            partitions.add(partition);
        }
        return partitions.contains(partition) ? Errors.NONE : Errors.TRANSACTION_ABORTABLE;
    }

    /** The response arrives with PRODUCER_FENCED, which stays if the request has the wrong epoch. */
    private void coordinate(AbstractRequest request, Object response) {
        short none = Errors.NONE.code();
        if (request.data() instanceof InitProducerIdRequestData data) {
            if (data.producerEpoch() == -1 || data.producerEpoch() == epoch) {
                end(false);
                lastResult = null;
                epoch++;
            } else if (data.producerEpoch() != epoch - 1) {
                return;
            }
            ((InitProducerIdResponseData) response).setErrorCode(none).setProducerId(PRODUCER_ID).setProducerEpoch(epoch);
        } else if (request.data() instanceof AddPartitionsToTxnRequestData data && data.v3AndBelowProducerEpoch() == epoch) {
            for (var topic : ((AddPartitionsToTxnResponseData) response).resultsByTopicV3AndBelow()) {
                topic.resultsByPartition().forEach(it -> partitions.add(it.setPartitionErrorCode(none).partitionIndex()));
            }
        } else if (request.data() instanceof AddOffsetsToTxnRequestData data && data.producerEpoch() == epoch) {
            partitions.add(OFFSETS_PARTITION);
            ((AddOffsetsToTxnResponseData) response).setErrorCode(none);
        } else if (request.data() instanceof TxnOffsetCommitRequestData data) {
            Errors error = admit(OFFSETS_PARTITION, data.producerEpoch(), request.version() >= 5);
            String value = "offset-" + data.topics().get(0).partitions().get(0).committedOffset();
            if (error == Errors.NONE && !uncommitted.contains(value)) {
                uncommitted.add(value);
            }
            ((TxnOffsetCommitResponseData) response).topics().get(0).partitions().get(0).setErrorCode(error.code());
        } else if (request.data() instanceof EndTxnRequestData data) {
            endTxn(data, request.version() >= 5, (EndTxnResponseData) response);
        }
    }

    private void endTxn(EndTxnRequestData request, boolean bumps, EndTxnResponseData response) {
        boolean isRetry = partitions.isEmpty() && request.producerEpoch() == (bumps ? epoch - 1 : epoch);
        if (!isRetry && request.producerEpoch() != epoch) {
            return;
        }
        boolean isValid = isRetry ? Boolean.valueOf(request.committed()).equals(lastResult)
            : !partitions.isEmpty() || !request.committed();
        response.setErrorCode((isValid ? Errors.NONE : Errors.INVALID_TXN_STATE).code());
        if (isValid && !isRetry) {
            end(request.committed());
            epoch += (short) (bumps ? 1 : 0);
        }
        if (isValid && bumps) {
            response.setProducerId(PRODUCER_ID).setProducerEpoch(epoch);
        }
    }

    private void end(boolean commits) {
        if (commits) {
            committed.addAll(uncommitted);
        }
        uncommitted.clear();
        partitions.clear();
        lastResult = commits;
    }
}
