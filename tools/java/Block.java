import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The fields of a message, or of one entry of a group. A node of an older version may send a
 * shorter block, so a field beyond the end reads as null.
 */
final class Block {
    private final ByteBuffer bytes;

    Block(ByteBuffer bytes) {
        this.bytes = bytes.order(ByteOrder.LITTLE_ENDIAN);
    }

    int getUint8(int offset) {
        return has(offset, Byte.BYTES) ? Byte.toUnsignedInt(bytes.get(offset)) : 0;
    }

    long getUint64(int offset) {
        return has(offset, Long.BYTES) ? bytes.getLong(offset) : 0;
    }

    long getPrice(int offset) {
        return has(offset, Long.BYTES) ? bytes.getLong(offset) : Schema.NULL_PRICE;
    }

    byte[] getBytes(int offset, int length) {
        byte[] value = new byte[length];
        if (has(offset, length)) {
            bytes.get(offset, value);
        }
        return value;
    }

    void putUint8(int offset, int value) {
        bytes.put(offset, (byte) value);
    }

    void putUint32(int offset, int value) {
        bytes.putInt(offset, value);
    }

    void putUint64(int offset, long value) {
        bytes.putLong(offset, value);
    }

    void putPrice(int offset, long value) {
        bytes.putLong(offset, value);
    }

    void putBytes(int offset, byte[] value) {
        bytes.put(offset, value);
    }

    private boolean has(int offset, int length) {
        return offset + length <= bytes.limit();
    }
}
