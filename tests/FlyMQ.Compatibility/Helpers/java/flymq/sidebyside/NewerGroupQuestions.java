package flymq.sidebyside;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.ListStreamsGroupOffsetsSpec;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

/** Share groups (KIP-932) and streams groups (KIP-1071), as far as Admin can ask without a member. */
final class NewerGroupQuestions {
    private static final TopicPartition RECORDS = new TopicPartition("records", 0);
    private final Transcript transcript;
    private final Admin admin;

    NewerGroupQuestions(Transcript transcript, Admin admin) {
        this.transcript = transcript;
        this.admin = admin;
    }

    void ask() {
        transcript.ask("describeShareGroups", () -> admin.describeShareGroups(List.of("share")).describedGroups());
        transcript.ask("listShareGroupOffsets", () -> admin.listShareGroupOffsets(Map.of("share", new ListShareGroupOffsetsSpec())).all());
        transcript.ask("alterShareGroupOffsets", () -> admin.alterShareGroupOffsets("share", Map.of(RECORDS, 1L)).all());
        transcript.ask("deleteShareGroupOffsets", () -> admin.deleteShareGroupOffsets("share", Set.of("records")).all());
        transcript.ask("deleteShareGroups", () -> admin.deleteShareGroups(List.of("unknown")).deletedGroups());
        transcript.ask("describeStreamsGroups", () -> admin.describeStreamsGroups(List.of("unknown")).describedGroups());
        transcript.ask("alterStreamsGroupOffsets", () -> admin.alterStreamsGroupOffsets("streams", Map.of(RECORDS, new OffsetAndMetadata(1))).all());
        transcript.ask("listStreamsGroupOffsets", () -> admin.listStreamsGroupOffsets(Map.of("streams", new ListStreamsGroupOffsetsSpec())).all());
        transcript.ask("deleteStreamsGroupOffsets", () -> admin.deleteStreamsGroupOffsets("streams", Set.of(RECORDS)).all());
        transcript.ask("deleteStreamsGroups", () -> admin.deleteStreamsGroups(List.of("streams", "unknown")).deletedGroups());
    }
}
