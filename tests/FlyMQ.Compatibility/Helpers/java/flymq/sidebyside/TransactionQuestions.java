package flymq.sidebyside;

import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTransactionsOptions;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/** Transactions (KIP-98), of producers and as Admin sees them (KIP-664). */
final class TransactionQuestions {
    private static final TopicPartition RECORDS = new TopicPartition("records", 0);
    private final Transcript transcript;
    private final SideBySide clients;
    private final Admin admin;
    private final Admin impatient;

    TransactionQuestions(Transcript transcript, SideBySide clients, Admin admin, Admin impatient) {
        this.transcript = transcript;
        this.clients = clients;
        this.admin = admin;
        this.impatient = impatient;
    }

    void ask() {
        try (Producer<byte[], byte[]> producer = clients.producer(Map.of("transactional.id", "transfers"))) {
            step("initTransactions", producer::initTransactions);
            step("beginTransaction", producer::beginTransaction);
            transcript.ask("send in a transaction", () -> producer.send(new ProducerRecord<>("records", 0, null, new byte[1])).get().hasOffset());
            step("sendOffsetsToTransaction", () -> producer.sendOffsetsToTransaction(Map.of(RECORDS, new OffsetAndMetadata(1)), new ConsumerGroupMetadata("transfers")));
            step("commitTransaction", producer::commitTransaction);
            step("beginTransaction again", producer::beginTransaction);
            step("abortTransaction of a producer", producer::abortTransaction);
        }
        transcript.ask("the state after the markers", () -> {
            TransactionState state;
            while ((state = admin.describeTransactions(List.of("transfers")).description("transfers").get().state()) == TransactionState.PREPARE_COMMIT) {
                Thread.sleep(10);
            }
            return state;
        });
        transcript.ask("listTransactions", () -> admin.listTransactions().all().get().stream().map(t -> t.transactionalId() + " " + t.state()).toList());
        transcript.ask("listTransactions by a pattern", () -> admin.listTransactions(new ListTransactionsOptions().filterOnTransactionalIdPattern("t.*")).all().get().size());
        transcript.ask("listTransactions by an invalid pattern", () -> admin.listTransactions(new ListTransactionsOptions().filterOnTransactionalIdPattern("(")).all().get().size());
        transcript.ask("describeTransactions", () -> impatient.describeTransactions(List.of("transfers")).description("transfers").get().state());
        transcript.ask("describeTransactions of an unknown id", () -> impatient.describeTransactions(List.of("unknown")).description("unknown"));
        transcript.ask("fenceProducers", () -> impatient.fenceProducers(List.of("transfers")).all());
        transcript.ask("abortTransaction of a transaction that is not there", () -> impatient.abortTransaction(new AbortTransactionSpec(RECORDS, 999, (short) 0, 0)).all());
        transcript.ask("forceTerminateTransaction", () -> impatient.forceTerminateTransaction("transfers").result());
    }

    private void step(String name, Runnable call) {
        transcript.ask(name, () -> {
            call.run();
            return "done";
        });
    }
}
