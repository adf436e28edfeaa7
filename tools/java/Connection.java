import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;

/**
 * A TCP connection that carries frames, in TLS or in plain text. Sending never blocks, so a node
 * that has stopped reading cannot keep the client from reading reports or from noticing silence.
 */
final class Connection implements Closeable {
    private static final int CONNECT_TIMEOUT_MS = 2000;

    private final SocketChannel channel;
    private final Selector selector;
    /** This is null in plain text. */
    private final Tls tls;
    private final ByteBuffer received = ByteBuffer.allocate(Tls.BUFFER_LENGTH).limit(0);
    private final ByteBuffer decrypted = ByteBuffer.allocate(Tls.BUFFER_LENGTH).limit(0);
    private final Queue<ByteBuffer> output;
    /** This many bytes of the next frame are sent already. */
    private int sentAhead;
    private long lastSentMs = nowMs();
    private long lastReceivedMs = nowMs();

    private Connection(
            SocketChannel channel, Selector selector, Tls tls, Queue<ByteBuffer> output) {
        this.channel = channel;
        this.selector = selector;
        this.tls = tls;
        this.output = output;
    }

    /** Connects to a node. Another thread can end any wait for frames by waking the selector. */
    static Connection open(InetSocketAddress address, Trust trust, Selector selector)
            throws IOException {
        Queue<ByteBuffer> output = new ArrayDeque<>();
        Tls tls = trust.usesTls(address.getAddress()) ? new Tls(trust, output) : null;
        SocketChannel channel = SocketChannel.open();
        try {
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            channel.socket().connect(address, CONNECT_TIMEOUT_MS);
            channel.configureBlocking(false);
            return new Connection(channel, selector, tls, output);
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    /**
     * Does the handshake of TLS. In plain text, it sends the first byte of the first frame ahead,
     * which is always 0, so that the node does not wait for a handshake before its Challenge.
     */
    void greet(long timeoutMs) throws IOException {
        long deadlineMs = nowMs() + timeoutMs;
        if (tls == null) {
            output.add(ByteBuffer.allocate(1));
            sentAhead = 1;
        }
        write();
        while (tls != null && !tls.isOpen()) {
            if (nowMs() >= deadlineMs) {
                throw new SocketTimeoutException("the node did not finish the handshake in time");
            }
            transfer(deadlineMs - nowMs());
            tls.open(received, decrypted);
        }
    }

    /** Returns the fingerprint of the node's certificate, which is empty in plain text. */
    byte[] fingerprint() {
        return tls == null ? new byte[0] : tls.fingerprint();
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
        if (tls == null) {
            output.add(frame.toBuffer().position(sentAhead));
            sentAhead = 0;
        } else {
            tls.seal(frame.toBuffer());
        }
        lastSentMs = nowMs();
        write();
    }

    /** Waits at most so long for a frame. Returns null if there is none yet, which may be early. */
    Frame receive(long timeoutMs) throws IOException {
        Frame frame = take();
        if (frame != null) {
            return frame;
        }
        transfer(timeoutMs);
        return take();
    }

    @Override
    public void close() throws IOException {
        channel.close();
        // The socket is released only at the selector's next selection.
        selector.selectNow();
    }

    private Frame take() throws IOException {
        if (tls == null) {
            return Frame.take(received);
        }
        tls.open(received, decrypted);
        return Frame.take(decrypted);
    }

    /** Waits at most so long for the socket, and then writes and reads what it can. */
    private void transfer(long timeoutMs) throws IOException {
        int writeInterest = output.isEmpty() ? 0 : SelectionKey.OP_WRITE;
        channel.register(selector, SelectionKey.OP_READ | writeInterest);
        // A timeout of 0 would make the selector wait for ever.
        selector.select(Math.max(1, timeoutMs));
        selector.selectedKeys().clear();
        write();
        read();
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
        received.compact();
        int count = channel.read(received);
        received.flip();
        if (count < 0 && tls != null && tls.isUnanswered()) {
            throw new EOFException("the node has no room, or no TLS as before release 0.6.0");
        }
        if (count < 0) {
            throw new EOFException("the node closed the connection");
        }
        if (count > 0) {
            lastReceivedMs = nowMs();
        }
    }
}
