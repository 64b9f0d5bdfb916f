package flymq.sidebyside;

import static flymq.sidebyside.WireTransaction.errorOf;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Each request of a transaction, in each state of the coordinator, with the right producer and with wrong ones. Every question has a transactional id of its own.
 * Its answer is the error and what the coordinator knows afterwards.
 */
final class TransactionStateQuestions {
    private static final int LONG_MS = 600_000, SHORT_MS = 5_000;
    private static final String GROUP = "states";

    private enum State { EMPTY, ONGOING, COMMITTED, ABORTED, REPLACED, TIMED_OUT }

    private enum Sender { ITS_EPOCH, THE_EPOCH_BEFORE, THE_EPOCH_AFTER, ANOTHER_ID }

    private enum Request { COMMIT, ABORT, ADD_PARTITIONS, ADD_OFFSETS, PRODUCE, COMMIT_OFFSETS, INIT }

    private record Question(State state, Sender sender, Request request, WireTransaction producer) {
    }

    private final Transcript transcript;
    private final WireConnection wire;
    private final Requests.Topic topic;

    /** @param topic It has two partitions. Transactions stay open in it. */
    TransactionStateQuestions(Transcript transcript, WireConnection wire, Requests.Topic topic) {
        this.transcript = transcript;
        this.wire = wire;
        this.topic = topic;
    }

    void ask() throws Exception {
        // All are prepared first, so that their time-outs run together.
        Map<String, Question> questions = new LinkedHashMap<>();
        for (int version : List.of(1, 2)) {
            for (State state : State.values()) {
                for (Request request : Request.values()) {
                    for (Sender sender : Sender.values()) {
                        String name = ("version " + version + ", " + state + ", " + request + " with " + sender).toLowerCase(Locale.ROOT).replace('_', ' ');
                        questions.put(name, new Question(state, sender, request, prepared(version, name, state)));
                    }
                }
            }
        }
        questions.forEach((name, question) -> transcript.ask("transaction states: " + name, () -> answer(question)));
    }

    private WireTransaction prepared(int version, String name, State state) throws Exception {
        // The second start leaves an epoch before the producer's.
        WireTransaction.start(wire, version, name, LONG_MS);
        WireTransaction producer = WireTransaction.start(wire, version, name, state == State.TIMED_OUT ? SHORT_MS : LONG_MS);
        if (state != State.EMPTY) {
            producer.write(topic, 0, 0);
        }
        if (state == State.REPLACED) {
            WireTransaction.start(wire, version, name, LONG_MS);
        }
        return state == State.COMMITTED || state == State.ABORTED ? producer.ended(state == State.COMMITTED) : producer;
    }

    private String answer(Question question) throws Exception {
        WireTransaction producer = question.producer;
        if (question.state == State.TIMED_OUT) {
            producer.describedAfter("Ongoing");
            producer.settled();
        }
        WireTransaction sender = switch (question.sender) {
            case ITS_EPOCH -> producer;
            case THE_EPOCH_BEFORE -> producer.as(producer.id(), producer.epoch() - 1);
            case THE_EPOCH_AFTER -> producer.as(producer.id(), producer.epoch() + 1);
            case ANOTHER_ID -> producer.as(producer.id() + 8_000_000, producer.epoch());
        };
        JsonNode answer = switch (question.request) {
            case COMMIT -> sender.end(true);
            case ABORT -> sender.end(false);
            case ADD_PARTITIONS -> sender.addPartitions(topic.name(), 1);
            case ADD_OFFSETS -> sender.addOffsets(GROUP);
            case PRODUCE -> sender.produce(topic, 1, 0);
            case COMMIT_OFFSETS -> sender.commitOffsets(sender.offsets(GROUP, topic.name(), 0, 1));
            case INIT -> sender.init(LONG_MS);
        };
        JsonNode known = producer.settled();
        return errorOf(answer) + (answer.has("producerEpoch") ? " with epoch " + answer.get("producerEpoch") : "")
            + ", then " + known.get("transactionState").asText() + " in epoch " + known.get("producerEpoch");
    }
}
