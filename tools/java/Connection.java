import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;

/**
 * A TCP connection that carries frames. Sending never blocks, so a node that has stopped reading
 * cannot keep the client from reading reports or from noticing silence.
 */
final class Connection implements Closeable {
    private static final int CONNECT_TIMEOUT_MS = 2000;

    private final SocketChannel channel;
    private final Selector selector;
    private final ByteBuffer input = ByteBuffer.allocate(Frame.MAX_LENGTH).limit(0);
    private final Queue<ByteBuffer> output = new ArrayDeque<>();
    private long lastSentMs = nowMs();
    private long lastReceivedMs = nowMs();

    private Connection(SocketChannel channel, Selector selector) {
        this.channel = channel;
        this.selector = selector;
    }

    /** Connects to a node. Another thread can end any wait for frames by waking the selector. */
    static Connection open(InetSocketAddress address, Selector selector) throws IOException {
        SocketChannel channel = SocketChannel.open();
        try {
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            channel.socket().connect(address, CONNECT_TIMEOUT_MS);
            channel.configureBlocking(false);
            return new Connection(channel, selector);
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    /** Reads a clock that never jumps. Only the difference of two readings has a meaning. */
    static long nowMs() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    long msSinceSent() {
        return nowMs() - lastSentMs;
    }

    long msSinceReceived() {
        return nowMs() - lastReceivedMs;
    }

    /** Sends a frame. What the socket does not take at once goes out while the client receives. */
    void send(Frame frame) throws IOException {
        output.add(frame.toBuffer());
        lastSentMs = nowMs();
        write();
    }

    /** Waits at most so long for a frame. Returns null if there is none yet, which may be early. */
    Frame receive(long timeoutMs) throws IOException {
        Frame frame = Frame.take(input);
        if (frame != null) {
            return frame;
        }
        int writeInterest = output.isEmpty() ? 0 : SelectionKey.OP_WRITE;
        channel.register(selector, SelectionKey.OP_READ | writeInterest);
        // A timeout of 0 would make the selector wait for ever.
        selector.select(Math.max(1, timeoutMs));
        selector.selectedKeys().clear();
        write();
        read();
        return Frame.take(input);
    }

    @Override
    public void close() throws IOException {
        channel.close();
        // The socket is released only at the selector's next selection.
        selector.selectNow();
    }

    private void write() throws IOException {
        while (!output.isEmpty()) {
            ByteBuffer oldest = output.element();
            channel.write(oldest);
            if (oldest.hasRemaining()) {
                return;
            }
            output.remove();
        }
    }

    private void read() throws IOException {
        input.compact();
        int count = channel.read(input);
        input.flip();
        if (count < 0) {
            throw new EOFException("the node closed the connection");
        }
        if (count > 0) {
            lastReceivedMs = nowMs();
        }
    }
}
