import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Queue;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;

/**
 * TLS 1.3 on one connection, without its socket. The handshake fails unless the venue's fingerprint
 * is trusted. Names and dates in the certificate mean nothing.
 */
final class Tls implements X509TrustManager {
    /** This has room for the longest record, sealed or opened, beside the rest of a frame. */
    static final int BUFFER_LENGTH = 1 << 15;

    /** A record of this length fits one segment. An order arrives only with its whole record. */
    private static final int RECORD_LENGTH = 1400;

    private final Trust trust;
    private final SSLEngine engine;
    private final Queue<ByteBuffer> output;
    private final ByteBuffer sealed = ByteBuffer.allocate(BUFFER_LENGTH);
    private byte[] fingerprint;
    private boolean isOpen;
    private boolean hasRecords;
    private boolean hasSkippedFrames;

    /** Every record to be sent is added to the output, and the ClientHello at once. */
    Tls(Trust trust, Queue<ByteBuffer> output) throws IOException {
        this.trust = trust;
        this.output = output;
        try {
            SSLContext context = SSLContext.getInstance("TLSv1.3");
            context.init(null, new TrustManager[] {this}, null);
            engine = context.createSSLEngine();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java has no TLS 1.3", e);
        }
        engine.setUseClientMode(true);
        engine.setEnabledProtocols(new String[] {"TLSv1.3"});
        engine.beginHandshake();
        answer();
    }

    /** Tells whether the handshake is over. */
    boolean isOpen() {
        return isOpen;
    }

    /** Tells whether the node has sent frames in plain text, and no record. */
    boolean isUnanswered() {
        return hasSkippedFrames && !hasRecords;
    }

    byte[] fingerprint() {
        return fingerprint;
    }

    void seal(ByteBuffer frame) throws SSLException {
        int end = frame.limit();
        while (frame.position() < end) {
            wrap(frame.limit(Math.min(end, frame.position() + RECORD_LENGTH)));
        }
    }

    /** Moves whole records from what was received to the input, as far as that has room. */
    void open(ByteBuffer received, ByteBuffer input) throws IOException {
        // A node that has waited in vain for the handshake has sent frames in plain text.
        while (!hasRecords && received.hasRemaining()) {
            if (received.get(received.position()) != 0) {
                hasRecords = true;
            } else if (Frame.take(received) != null) {
                hasSkippedFrames = true;
            } else {
                return;
            }
        }
        input.compact();
        while (received.hasRemaining() && isDone(engine.unwrap(received, input))) {
            answer();
        }
        input.flip();
    }

    /** Does what the handshake, or an update of the keys, asks for. */
    private void answer() throws SSLException {
        while (true) {
            HandshakeStatus status = engine.getHandshakeStatus();
            if (status == HandshakeStatus.NEED_TASK) {
                engine.getDelegatedTask().run();
            } else if (status == HandshakeStatus.NEED_WRAP) {
                wrap(ByteBuffer.allocate(0));
            } else {
                return;
            }
        }
    }

    private void wrap(ByteBuffer plain) throws SSLException {
        if (!isDone(engine.wrap(plain, sealed.clear()))) {
            throw new SSLException("the node has ended TLS");
        }
        output.add(ByteBuffer.allocate(sealed.position()).put(sealed.flip()).flip());
    }

    private boolean isDone(SSLEngineResult result) {
        isOpen |= result.getHandshakeStatus() == HandshakeStatus.FINISHED;
        return result.getStatus() == SSLEngineResult.Status.OK;
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type)
            throws CertificateException {
        try {
            fingerprint = MessageDigest.getInstance("SHA-256").digest(chain[0].getEncoded());
            trust.check(fingerprint);
        } catch (GeneralSecurityException | SSLException e) {
            throw new CertificateException(e.getMessage(), e);
        }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type)
            throws CertificateException {
        throw new CertificateException("this is a client");
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return new X509Certificate[0];
    }
}
