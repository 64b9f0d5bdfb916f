package flymq.compat;

import java.lang.reflect.Field;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.clients.producer.internals.Sender;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Java's sender thread first looks whether batches are incomplete, and then takes the next request. This program pauses
 * the thread between the two, as a scheduler may, while the application sends a record and commits.
 */
public final class EarlyEndTxn {
    private static final String TOPIC = "early-end";

    public static void main(String[] args) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
            admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 1))).all().get();
        }
        System.out.println("only record: " + commit(args[0], false, false));
        System.out.println("second record: " + commit(args[0], true, false));
        System.out.println("with flush: " + commit(args[0], false, true));
    }

    private static String commit(String bootstrap, boolean hasEarlierRecord, boolean flushes) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "transactional.id", TOPIC);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            Object accumulator = field(producer, "accumulator").get(producer);
            Object incomplete = field(accumulator, "incomplete").get(accumulator);
            var batches = new PausingBatches();
            field(incomplete, "incomplete").set(incomplete, batches);
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(TOPIC, "earlier")).get();
            if (!hasEarlierRecord) {
                producer.commitTransaction();
                awaitMarkers(bootstrap);
                producer.beginTransaction();
            }

            batches.pause((Sender) field(producer, "sender").get(producer));
            Future<RecordMetadata> sent = producer.send(new ProducerRecord<>(TOPIC, "last"));
            Thread application = Thread.currentThread();
            // The sender goes on when the application waits for it, in the flush or in the commit.
            batches.resumeWhen(() -> application.getState() == (flushes ? Thread.State.WAITING : Thread.State.TIMED_WAITING));
            try {
                if (flushes) {
                    producer.flush();
                }
                producer.commitTransaction();
            } catch (KafkaException e) {
                return e.getClass().getSimpleName();
            }
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
                var partition = new TopicPartition(TOPIC, 0);
                // A new transaction waits for the markers of the last one.
                producer.beginTransaction();
                long next = producer.send(new ProducerRecord<>(TOPIC, "next")).get().offset();
                long offset = sent.get().offset();
                long open = admin.describeProducers(List.of(partition)).partitionResult(partition).get().activeProducers().stream()
                    .flatMapToLong(state -> state.currentTransactionStartOffset().stream()).max().orElseThrow();
                producer.abortTransaction();
                return open == offset ? "part of the next transaction" : open == next ? "committed" : "open at " + open;
            }
        }
    }

    /** Until they are written, Kafka has any EndTxn sent again, which hides the race. */
    private static void awaitMarkers(String bootstrap) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            while (admin.describeTransactions(List.of(TOPIC)).description(TOPIC).get().state() != TransactionState.COMPLETE_COMMIT) {
                Thread.sleep(10);
            }
        }
    }

    private static Field field(Object owner, String name) throws NoSuchFieldException {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }

    /** The accumulator's set of incomplete batches. It gives true answers, and one of them late. */
    @SuppressWarnings("serial")
    private static final class PausingBatches extends HashSet<Object> {
        private boolean isArmed;
        private boolean isPaused;
        private BooleanSupplier resumes = () -> false;

        synchronized void pause(Sender sender) throws InterruptedException {
            isArmed = true;
            while (!isPaused) {
                sender.wakeup();
                wait(10);
            }
        }

        synchronized void resumeWhen(BooleanSupplier condition) {
            resumes = condition;
        }

        @Override
        public synchronized boolean isEmpty() {
            boolean answer = super.isEmpty();
            if (answer && isArmed) {
                isArmed = false;
                isPaused = true;
                try {
                    while (!resumes.getAsBoolean()) {
                        wait(1);
                    }
                } catch (InterruptedException e) {
                    throw new IllegalStateException(e);
                }
            }
            return answer;
        }
    }
}
