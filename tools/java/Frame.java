import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/** One message as it is sent: the SOFH header, the SBE header, the block, and any groups. */
final class Frame {
    static final int MAX_LENGTH = 4096;

    // The SOFH header is big endian.
    private static final int FRAME_LENGTH = 0;
    private static final int ENCODING = 4;
    private static final short SBE_LITTLE_ENDIAN = (short) 0xEB50;

    // The SBE header, and all that follows it, is little endian.
    private static final int BLOCK_LENGTH = 6;
    private static final int TEMPLATE_ID = 8;
    private static final int SCHEMA_ID = 10;
    private static final int VERSION = 12;
    private static final int HEADERS_LENGTH = 14;

    // A group begins with the length of an entry and the number of entries.
    private static final int ENTRY_LENGTH = 0;
    private static final int ENTRY_COUNT = 2;
    private static final int GROUP_HEADER_LENGTH = 4;

    private final ByteBuffer bytes;

    private Frame(byte[] bytes) {
        this.bytes = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Makes a frame whose fields are all 0. */
    static Frame of(int templateId, int blockLength) {
        ByteBuffer bytes = ByteBuffer.allocate(HEADERS_LENGTH + blockLength);
        bytes.putInt(FRAME_LENGTH, bytes.capacity());
        bytes.putShort(ENCODING, SBE_LITTLE_ENDIAN);
        bytes.order(ByteOrder.LITTLE_ENDIAN);
        bytes.putShort(BLOCK_LENGTH, (short) blockLength);
        bytes.putShort(TEMPLATE_ID, (short) templateId);
        bytes.putShort(SCHEMA_ID, (short) Schema.ID);
        bytes.putShort(VERSION, (short) Schema.VERSION);
        return new Frame(bytes.array());
    }

    /** Takes the next frame out of the input. Returns null if it has not arrived in full. */
    static Frame take(ByteBuffer input) throws ProtocolException {
        if (input.remaining() < HEADERS_LENGTH) {
            return null;
        }
        ByteBuffer header = input.slice().order(ByteOrder.BIG_ENDIAN);
        int length = header.getInt(FRAME_LENGTH);
        require(header.getShort(ENCODING) == SBE_LITTLE_ENDIAN, "encoding");
        require(length >= HEADERS_LENGTH && length <= MAX_LENGTH, "length");
        if (input.remaining() < length) {
            return null;
        }
        byte[] bytes = new byte[length];
        input.get(bytes);
        Frame frame = new Frame(bytes);
        require(frame.getUint16(SCHEMA_ID) == Schema.ID, "schemaId");
        require(frame.blockEnd() <= length, "blockLength");
        return frame;
    }

    int templateId() {
        return getUint16(TEMPLATE_ID);
    }

    Block block() {
        return new Block(bytes.slice(HEADERS_LENGTH, getUint16(BLOCK_LENGTH)));
    }

    /** Returns the entries of the group that follows the block. */
    List<Block> group() throws ProtocolException {
        int start = blockEnd() + GROUP_HEADER_LENGTH;
        require(start <= bytes.limit(), "group");
        int entryLength = getUint16(blockEnd() + ENTRY_LENGTH);
        int count = getUint16(blockEnd() + ENTRY_COUNT);
        require((long) count * entryLength <= bytes.limit() - start, "group");
        List<Block> entries = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            entries.add(new Block(bytes.slice(start + i * entryLength, entryLength)));
        }
        return entries;
    }

    /** Returns the whole frame. Each call starts at the first byte, so it can be sent again. */
    ByteBuffer toBuffer() {
        return bytes.asReadOnlyBuffer();
    }

    private int blockEnd() {
        return HEADERS_LENGTH + getUint16(BLOCK_LENGTH);
    }

    private int getUint16(int offset) {
        return Short.toUnsignedInt(bytes.getShort(offset));
    }

    private static void require(boolean isValid, String part) throws ProtocolException {
        if (!isValid) {
            throw new ProtocolException("a frame has a wrong " + part);
        }
    }
}
