package flymq.sidebyside;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.zip.GZIPOutputStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.ListOffsetsRequestData;
import org.apache.kafka.common.message.OffsetForLeaderEpochRequestData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.protocol.ApiMessage;

/** Requests about records that clients never send, or seldom: broken batches, sequences out of order, limits that cannot be, old versions. */
final class WireQuestions {
    private static final String TOPIC = "wire";
    private final Transcript transcript;
    private final SideBySide clients;
    private final Admin admin;
    private final WireConnection wire;

    WireQuestions(Transcript transcript, SideBySide clients, Admin admin, WireConnection wire) {
        this.transcript = transcript;
        this.clients = clients;
        this.admin = admin;
        this.wire = wire;
    }

    void ask() throws Exception {
        // The records are of 1970.
        admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 1).configs(Map.of("retention.ms", "-1")))).all().get();
        clients.settle(admin);
        // A topic is known a moment before it can be written to.
        while (wire.ask(produceRequest(WireBatch.of(3), -1, 10_000), 12).at("/responses/0/partitionResponses/0/errorCode").asInt() != 0) {
            Thread.sleep(10);
        }
        batches();
        sequences();
        fetches();
        offsets();
        // The last ones: they are not appended everywhere.
        produce("with append times", WireBatch.of(1).with(WireBatch.ATTRIBUTES, 8));
        oddBatches();
    }

    private void oddBatches() throws Exception {
        HexFormat hex = HexFormat.of();
        // Records without key and value, and an lz4 frame around the first.
        byte[] first = hex.parseHex("0c000000010100"), second = hex.parseHex("0c000002010100");
        byte[] lz4 = hex.parseHex("04224d18604082"), block = hex.parseHex("07000080"), end = new byte[4];
        errorOf("made by hand", WireBatch.of(2).withRecords(0, first, second));
        errorOf("in lz4 made by hand", WireBatch.of(1).withRecords(3, lz4, block, first, end));
        errorOf("in gzip made by hand", WireBatch.of(2).withRecords(1, gzip(first, second)));
        errorOf("with a number of six bytes", WireBatch.of(1).withRecords(0, hex.parseHex("160000808080808000010100")));
        errorOf("with an empty lz4 block", WireBatch.of(1).withRecords(3, lz4, hex.parseHex("00000080"), block, first, end));
        errorOf("that only Java reads, with two gzip members", WireBatch.of(2).withRecords(1, gzip(first), gzip(second)));
        errorOf("that only Java reads, with bytes after the lz4 frame", WireBatch.of(1).withRecords(3, lz4, block, first, end, end));
        errorOf("that is odd, with a delete horizon", WireBatch.of(1).with(WireBatch.ATTRIBUTES, 0x40));
        errorOf("that is odd, with an unknown attribute", WireBatch.of(1).with(WireBatch.ATTRIBUTES, 0x100));
        errorOf("that is odd, with bytes after it", WireBatch.of(1).and(WireBatch.of(1).cut(3)));
        errorOf("that is odd, with one offset twice", WireBatch.of(2).withRecords(0, first, first));
        errorOf("that is odd, with a key of length -2", WireBatch.of(1).withRecords(0, hex.parseHex("0c000000030100")));
    }

    // Only the error, because the logs differ by now.
    private void errorOf(String question, WireBatch batch) {
        transcript.ask("wire: error of a batch " + question, () -> wire.ask(produceRequest(batch, -1, 10_000), 12).at("/responses/0/partitionResponses/0/errorCode").asInt());
    }

    private static byte[] gzip(byte[]... parts) throws IOException {
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (GZIPOutputStream stream = new GZIPOutputStream(compressed)) {
            for (byte[] part : parts) {
                stream.write(part);
            }
        }
        return compressed.toByteArray();
    }

    private void batches() {
        for (int version : List.of(3, 5, 8, 12)) {
            produce("version " + version, WireBatch.of(2), -1, 10_000, version);
        }
        produce("with no time to wait", WireBatch.of(1), -1, 0, 12);
        produce("with less than no time to wait", WireBatch.of(1), -1, -1, 12);
        produce("with 2 acks", WireBatch.of(1), 2, 10_000, 12);
        produce("of two batches", WireBatch.of(1).and(WireBatch.of(1)));
        produce("of no batch", WireBatch.of(1).cut(0));
        produce("of a batch that is cut", WireBatch.of(1).cut(65));
        produce("with a wrong checksum", WireBatch.of(1).with(WireBatch.CHECKSUM, 1));
        produce("of a later format", WireBatch.of(1).with(WireBatch.MAGIC, 3));
        produce("with an impossible length", WireBatch.of(1).with(WireBatch.LENGTH, 0));
        produce("with an offset of its own", WireBatch.of(1).with(WireBatch.BASE_OFFSET, 5));
        produce("with a wrong last offset", WireBatch.of(1).with(WireBatch.LAST_OFFSET_DELTA, 5));
        produce("with a wrong count", WireBatch.of(1).with(WireBatch.COUNT, 2));
        produce("of control records", WireBatch.of(1).with(WireBatch.ATTRIBUTES, 0x20));
        produce("of an unknown codec", WireBatch.of(1).with(WireBatch.ATTRIBUTES, 7));
        produce("of an old format", WireBatch.of(1).with(WireBatch.MAGIC, 1));
    }

    private void sequences() {
        int[][] all = {{0, 3, 1}, {0, 4, 2}, {0, 4, 2}, {0, 4, 1}, {0, 7, 1}, {0, 6, 1}, {0, 3, 1}, {1, 7, 1}, {1, 0, 1}, {0, 7, 1}, {1, 0, 1}, {1, Integer.MAX_VALUE, 1}};
        for (int i = 0; i < all.length; i++) {
            int[] batch = all[i];
            produce("of a producer, step " + i + ": epoch " + batch[0] + ", sequence " + batch[1] + ", " + batch[2] + " records", WireBatch.of(9_000_000, batch[0], batch[1], batch[2]));
        }
        produce("of a producer at its last sequence", WireBatch.of(9_000_001, 0, Integer.MAX_VALUE - 1, 4));
        produce("of a producer after its last sequence", WireBatch.of(9_000_001, 0, 2, 1));
        produce("of a producer with a negative sequence", WireBatch.of(9_000_002, 0, 0, 1).with(WireBatch.FIRST_SEQUENCE, -1));
    }

    private void fetches() {
        for (int version : List.of(4, 7, 11, 12)) {
            fetch("version " + version, at(4), version);
        }
        fetch("beyond the end", at(1_000), 12);
        fetch("before the start", at(-1), 12);
        fetch("with a newer epoch", at(0).setCurrentLeaderEpoch(7), 12);
        fetch("after an epoch that was not", at(5).setLastFetchedEpoch(3), 12);
        fetch("of less than a batch", at(0).setPartitionMaxBytes(1), 12);
        transcript.ask("wire: Fetch of committed records", () -> wire.ask(fetchRequest(at(0)).setIsolationLevel((byte) 1), 12));
        transcript.ask("wire: Fetch in an unknown session", () -> wire.ask(fetchRequest(at(0)).setSessionId(77).setSessionEpoch(3), 12));
        transcript.ask("wire: Fetch without a session, at epoch 3", () -> wire.ask(fetchRequest(at(0)).setSessionEpoch(3), 12));
    }

    private void offsets() {
        for (int version : List.of(1, 4, 7, 8, 9, 11)) {
            for (long time = -7; time <= 0; time++) {
                long asked = time;
                transcript.ask("wire: ListOffsets version " + version + " at " + time, () -> wire.ask(offsetsRequest(asked, -1), version));
            }
        }
        transcript.ask("wire: ListOffsets with a newer epoch", () -> wire.ask(offsetsRequest(-1, 7), 9));
        for (int epoch = -1; epoch <= 1; epoch++) {
            int asked = epoch;
            transcript.ask("wire: OffsetForLeaderEpoch " + epoch, () -> wire.ask(epochRequest(asked), 4));
        }
    }

    private void produce(String question, WireBatch batch) {
        produce(question, batch, -1, 10_000, 12);
    }

    private void produce(String question, WireBatch batch, int acks, int timeoutMs, int version) {
        transcript.ask("wire: Produce " + question, () -> wire.ask(produceRequest(batch, acks, timeoutMs), version));
    }

    private void fetch(String question, FetchRequestData.FetchPartition partition, int version) {
        transcript.ask("wire: Fetch " + question, () -> wire.ask(fetchRequest(partition), version));
    }

    private static ApiMessage produceRequest(WireBatch batch, int acks, int timeoutMs) {
        ProduceRequestData.PartitionProduceData partition = new ProduceRequestData.PartitionProduceData().setRecords(batch.records());
        ProduceRequestData.TopicProduceData topic = new ProduceRequestData.TopicProduceData().setName(TOPIC).setPartitionData(List.of(partition));
        return new ProduceRequestData().setAcks((short) acks).setTimeoutMs(timeoutMs).setTopicData(new ProduceRequestData.TopicProduceDataCollection(List.of(topic).iterator()));
    }

    private static FetchRequestData.FetchPartition at(long offset) {
        return new FetchRequestData.FetchPartition().setFetchOffset(offset).setPartitionMaxBytes(1 << 20);
    }

    private static FetchRequestData fetchRequest(FetchRequestData.FetchPartition partition) {
        return new FetchRequestData().setMaxBytes(1 << 20).setTopics(List.of(new FetchRequestData.FetchTopic().setTopic(TOPIC).setPartitions(List.of(partition))));
    }

    private static ApiMessage offsetsRequest(long time, int epoch) {
        ListOffsetsRequestData.ListOffsetsPartition partition = new ListOffsetsRequestData.ListOffsetsPartition().setTimestamp(time).setCurrentLeaderEpoch(epoch);
        return new ListOffsetsRequestData().setReplicaId(-1).setTopics(List.of(new ListOffsetsRequestData.ListOffsetsTopic().setName(TOPIC).setPartitions(List.of(partition))));
    }

    private static ApiMessage epochRequest(int epoch) {
        OffsetForLeaderEpochRequestData.OffsetForLeaderTopic topic = new OffsetForLeaderEpochRequestData.OffsetForLeaderTopic().setTopic(TOPIC)
            .setPartitions(List.of(new OffsetForLeaderEpochRequestData.OffsetForLeaderPartition().setLeaderEpoch(epoch)));
        return new OffsetForLeaderEpochRequestData().setReplicaId(-1).setTopics(new OffsetForLeaderEpochRequestData.OffsetForLeaderTopicCollection(List.of(topic).iterator()));
    }
}
