package flymq.sidebyside;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.stream.LongStream;
import java.util.zip.CRC32C;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;

/** A record batch whose header can be made wrong. The checksum is right again after each change but that of itself. */
final class WireBatch {
    static final int BASE_OFFSET = 0, LENGTH = 8, MAGIC = 16, CHECKSUM = 17, ATTRIBUTES = 21, LAST_OFFSET_DELTA = 23, FIRST_SEQUENCE = 53, COUNT = 57, RECORDS = 61;
    private final ByteBuffer bytes;

    private WireBatch(ByteBuffer bytes) {
        this.bytes = bytes;
    }

    static WireBatch of(int records) {
        return of(-1, -1, -1, records);
    }

    /** Records with these times. */
    static WireBatch at(long... timesMs) {
        return of(-1, -1, -1, timesMs);
    }

    /** The batch of an idempotent producer. */
    static WireBatch of(long producer, int epoch, int sequence, int records) {
        return of(producer, epoch, sequence, LongStream.range(1_000, 1_000 + records).toArray());
    }

    private static WireBatch of(long producer, int epoch, int sequence, long... timesMs) {
        SimpleRecord[] all = Arrays.stream(timesMs).mapToObj(time -> new SimpleRecord(time, new byte[] {1}, new byte[] {2})).toArray(SimpleRecord[]::new);
        return new WireBatch(copy(MemoryRecords.withRecords((byte) 2, 0L, Compression.NONE, TimestampType.CREATE_TIME, producer, (short) epoch, sequence, -1, false, all).buffer()));
    }

    WireBatch with(int place, int value) {
        switch (place) {
            case BASE_OFFSET -> bytes.putLong(place, value);
            case MAGIC -> bytes.put(place, (byte) value);
            case ATTRIBUTES -> bytes.putShort(place, (short) value);
            default -> bytes.putInt(place, value);
        }
        if (place != CHECKSUM) {
            CRC32C sum = new CRC32C();
            sum.update(bytes.array(), ATTRIBUTES, bytes.capacity() - ATTRIBUTES);
            bytes.putInt(CHECKSUM, (int) sum.getValue());
        }
        return this;
    }

    /** These bytes in place of its records. */
    WireBatch withRecords(int codec, byte[]... parts) {
        ByteBuffer all = ByteBuffer.allocate(RECORDS + Arrays.stream(parts).mapToInt(part -> part.length).sum()).put(bytes.array(), 0, RECORDS);
        Arrays.stream(parts).forEach(all::put);
        return new WireBatch(all).with(LENGTH, all.capacity() - LENGTH - Integer.BYTES).with(ATTRIBUTES, codec);
    }

    WireBatch and(WireBatch next) {
        return new WireBatch(ByteBuffer.allocate(bytes.capacity() + next.bytes.capacity()).put(bytes.array()).put(next.bytes.array()));
    }

    WireBatch cut(int size) {
        return new WireBatch(ByteBuffer.allocate(size).put(bytes.array(), 0, size));
    }

    MemoryRecords records() {
        return MemoryRecords.readableRecords(ByteBuffer.wrap(bytes.array()));
    }

    private static ByteBuffer copy(ByteBuffer buffer) {
        return ByteBuffer.allocate(buffer.remaining()).put(buffer.duplicate());
    }
}
