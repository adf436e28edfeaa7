import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.channels.Selector;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * One session, by the algorithm "A correct client" of the manual's page "The session protocol".
 * Each request is applied at most once, and each report is delivered once and in order.
 *
 * <p>One thread calls {@link #run}, and any thread may call {@link #submit} and {@link #leave}.
 * Within this class, an IOException means that the client reconnects.
 */
final class Session {
    private static final int SESSION_ID_LENGTH = 16;
    private static final int KEEPALIVE_MS = 1000;
    private static final int HEARTBEAT_MS = KEEPALIVE_MS / 2;
    private static final int SILENCE_MS = KEEPALIVE_MS * 2;
    private static final int STEP_TIMEOUT_MS = 3000;
    private static final int PAUSE_MS = 50;

    private final List<InetSocketAddress> nodes;
    private final Key key;
    private final Trust trust;
    private final Application application;

    // Other threads reach the session only through these fields.
    private final Queue<Frame> submitted = new ConcurrentLinkedQueue<>();
    private final Selector selector;
    private volatile boolean isLeaving;

    // These are the manual's variables. The pending requests have consecutive numbers, and the
    // newest has the number before nextRequest.
    private byte[] sessionId = randomSessionId();
    private boolean isKnown;
    private long nextRequest = 1;
    private final Deque<Frame> pending = new ArrayDeque<>();
    private final Deque<ReportId> received = new ArrayDeque<>();
    private long nextReport = 1;
    private long newestTerm;

    private Connection connection;
    /** The reports below this number were made before the present connection's logon. */
    private long nextReportAtLogon;
    /** The node has made all reports below this number. */
    private long end;
    /** A retransmission is under way while the next report's number is below this one. */
    private long retransmissionEnd;

    /** The key is null in a venue without keys. */
    Session(List<InetSocketAddress> nodes, Key key, Trust trust, Application application)
            throws IOException {
        this.nodes = List.copyOf(nodes);
        this.key = key;
        this.trust = trust;
        this.application = application;
        this.selector = Selector.open();
    }

    /** Sends a request at once, or as soon as the session is established. */
    void submit(Frame request) {
        submitted.add(request);
        selector.wakeup();
    }

    /** Makes the session log out when all requests are answered. Its orders live on. */
    void leave() {
        isLeaving = true;
        selector.wakeup();
    }

    /** Tries the nodes in turn, and reconnects whenever it must, until it has logged out. */
    void run() throws SessionException, InterruptedException {
        while (true) {
            for (InetSocketAddress node : nodes) {
                try (Connection opened = Connection.open(node, trust, selector)) {
                    connection = opened;
                    logOn();
                    exchangeMessages();
                    logOut();
                    return;
                } catch (IOException e) {
                    System.err.println(node + ": " + e.getMessage());
                }
            }
            // The pause spares a venue that is down or is electing a leader.
            Thread.sleep(PAUSE_MS);
        }
    }

    private void logOn() throws IOException, SessionException, InterruptedException {
        connection.greet(STEP_TIMEOUT_MS);
        Challenge challenge = null;
        if (key != null) {
            Block block = await(Schema.Challenge.ID).block();
            byte[] nonce = block.getBytes(Schema.Challenge.NONCE, Schema.Challenge.NONCE_LENGTH);
            challenge = new Challenge(nonce, connection.fingerprint());
        }
        if (!isKnown) {
            negotiate(challenge);
        }
        connection.send(Messages.establish(
                sessionId, key, challenge, KEEPALIVE_MS, oldestPending(), lastReceived()));
        Frame answer = await(Schema.EstablishmentAck.ID, Schema.EstablishmentReject.ID);
        List<Block> termRuns = answer.group();
        checkTerm(termRuns);
        if (answer.templateId() == Schema.EstablishmentReject.ID) {
            int code = answer.block().getUint8(Schema.EstablishmentReject.CODE);
            onEstablishmentReject(code, answer.block(), termRuns);
            throw new IOException("the node sent EstablishmentReject with the code " + code);
        }
        if (connection.fingerprint().length > 0) {
            trust.remember(connection.fingerprint());
        }
        onEstablishmentAck(answer.block());
    }

    private void negotiate(Challenge challenge) throws IOException, SessionException {
        connection.send(Messages.negotiate(sessionId, key, challenge));
        Frame answer = await(Schema.NegotiationResponse.ID, Schema.NegotiationReject.ID);
        if (answer.templateId() == Schema.NegotiationReject.ID) {
            int code = answer.block().getUint8(Schema.NegotiationReject.CODE);
            // DuplicateId only says that an earlier Negotiate has arrived.
            if (code != Schema.NegotiationRejectCode.DUPLICATE_ID) {
                throw new SessionException("NegotiationReject", code);
            }
        }
    }

    /** Refuses a node whose log ends in an older term than a leader has named before. */
    private void checkTerm(List<Block> termRuns) throws IOException {
        if (termRuns.isEmpty()) {
            return;
        }
        long term = termRuns.get(termRuns.size() - 1).getUint64(Schema.TermRuns.RUN_TERM);
        if (Long.compareUnsigned(term, newestTerm) < 0) {
            throw new IOException("the node is outdated");
        }
        newestTerm = term;
    }

    /** Prepares the next logon, unless the reject is final. */
    private void onEstablishmentReject(int code, Block reject, List<Block> termRuns)
            throws SessionException, InterruptedException {
        switch (code) {
            // The node has not yet noticed that the old connection is lost.
            case Schema.EstablishmentRejectCode.ALREADY_ESTABLISHED -> Thread.sleep(PAUSE_MS);
            case Schema.EstablishmentRejectCode.ROLLED_BACK -> rollBack(reject, termRuns);
            case Schema.EstablishmentRejectCode.UNNEGOTIATED -> {
                if (isKnown) {
                    beginNewSession();
                }
            }
            default -> throw new SessionException("EstablishmentReject", code);
        }
    }

    /** Takes back the reports that the venue has lost. Their requests are not sent again. */
    private void rollBack(Block reject, List<Block> termRuns) {
        while (!received.isEmpty() && !received.getLast().survives(reject, termRuns)) {
            received.removeLast();
        }
        application.onRollback(lastReceived().seqNum());
        // A venue that was restored from a backup older than the session has never heard of it.
        if (reject.getUint64(Schema.EstablishmentReject.NEXT_SEQ_NO) == 0) {
            isKnown = false;
        }
    }

    private void beginNewSession() {
        application.onSessionForgotten(List.copyOf(pending));
        sessionId = randomSessionId();
        isKnown = false;
        nextRequest = 1;
        pending.clear();
        received.clear();
    }

    /** Asks for the reports that the client lacks, and sends the requests that the node lacks. */
    private void onEstablishmentAck(Block ack) throws IOException {
        isKnown = true;
        long nextExpected = ack.getUint64(Schema.EstablishmentAck.NEXT_EXPECTED_SEQ_NO);
        while (!pending.isEmpty() && oldestPending() < nextExpected) {
            pending.removeFirst();
        }
        nextReport = lastReceived().seqNum() + 1;
        nextReportAtLogon = ack.getUint64(Schema.EstablishmentAck.NEXT_SEQ_NO);
        end = nextReportAtLogon;
        retransmissionEnd = 0;
        askForMissingReports();
        connection.send(Messages.sequence(oldestPending()));
        for (Frame request : pending) {
            connection.send(request);
        }
        application.onEstablished();
    }

    /** Sends requests and heartbeats, and receives reports, until it is time to log out. */
    private void exchangeMessages() throws IOException, SessionException {
        while (!isReadyToLeave()) {
            sendSubmitted();
            if (connection.msSinceSent() >= HEARTBEAT_MS) {
                connection.send(Messages.heartbeat());
            }
            long untilHeartbeat = HEARTBEAT_MS - connection.msSinceSent();
            long untilSilence = SILENCE_MS - connection.msSinceReceived();
            Frame frame = connection.receive(Math.min(untilHeartbeat, untilSilence));
            if (frame != null) {
                onFrame(frame);
                askForMissingReports();
            } else if (connection.msSinceReceived() >= SILENCE_MS) {
                throw new SocketTimeoutException("the node is silent");
            }
        }
    }

    private boolean isReadyToLeave() {
        return isLeaving && submitted.isEmpty() && pending.isEmpty() && nextReport >= end;
    }

    private void sendSubmitted() throws IOException {
        while (!submitted.isEmpty()) {
            Frame request = submitted.remove();
            pending.addLast(request);
            nextRequest++;
            connection.send(request);
        }
    }

    private void onFrame(Frame frame) throws IOException, SessionException {
        checkForEnd(frame);
        if (isReport(frame)) {
            onReport(frame);
        } else if (frame.templateId() == Schema.Sequence.ID) {
            end = Math.max(end, frame.block().getUint64(Schema.Sequence.NEXT_SEQ_NO));
        } else if (frame.templateId() == Schema.RetransmitReject.ID) {
            onRetransmitReject(frame.block());
        }
    }

    /** Delivers the next report. An earlier one is a duplicate, and a later one comes again. */
    private void onReport(Frame report) {
        ReportId id = ReportId.of(report);
        end = Math.max(end, id.seqNum() + 1);
        if (id.seqNum() != nextReport) {
            return;
        }
        received.addLast(id);
        nextReport++;
        // The logon has already removed the requests that were answered before it.
        if (isAnswer(report) && id.seqNum() >= nextReportAtLogon) {
            pending.pollFirst();
        }
        application.onReport(report);
    }

    private void askForMissingReports() throws IOException {
        boolean isUnderWay = nextReport < retransmissionEnd;
        if (nextReport < end && !isUnderWay) {
            connection.send(Messages.retransmitRequest(sessionId, nextReport, end - nextReport));
            retransmissionEnd = end;
        }
    }

    /** Skips the reports from before the logon that the node no longer has, or else reconnects. */
    private void onRetransmitReject(Block reject) throws IOException {
        long oldest = reject.getUint64(Schema.RetransmitReject.OLDEST_SEQ_NO);
        if (oldest <= nextReport || oldest > nextReportAtLogon) {
            throw new IOException("the node refused a retransmission");
        }
        application.onReportsLost(nextReport, oldest - 1);
        nextReport = oldest;
        retransmissionEnd = 0;
    }

    /** Sends Terminate, and delivers the reports that come before the node's own Terminate. */
    private void logOut() throws IOException {
        connection.send(Messages.terminate(sessionId));
        long deadlineMs = Connection.nowMs() + STEP_TIMEOUT_MS;
        try {
            Frame frame = receiveBefore(deadlineMs);
            while (frame.templateId() != Schema.Terminate.ID) {
                if (isReport(frame)) {
                    onReport(frame);
                }
                frame = receiveBefore(deadlineMs);
            }
        } catch (IOException e) {
            // Every request is answered, so there is no reason to reconnect.
            System.err.println("the logout was not confirmed: " + e.getMessage());
        }
    }

    /** Waits for a message with one of these template ids, and skips other messages. */
    private Frame await(Integer... templateIds) throws IOException, SessionException {
        long deadlineMs = Connection.nowMs() + STEP_TIMEOUT_MS;
        while (true) {
            Frame frame = receiveBefore(deadlineMs);
            checkForEnd(frame);
            if (List.of(templateIds).contains(frame.templateId())) {
                return frame;
            }
        }
    }

    private Frame receiveBefore(long deadlineMs) throws IOException {
        while (Connection.nowMs() < deadlineMs) {
            Frame frame = connection.receive(deadlineMs - Connection.nowMs());
            if (frame != null) {
                return frame;
            }
        }
        throw new SocketTimeoutException("the node did not answer in time");
    }

    /** Returns the number of the oldest pending request, or of the next one if none is pending. */
    private long oldestPending() {
        return nextRequest - pending.size();
    }

    private ReportId lastReceived() {
        return received.isEmpty() ? ReportId.NONE : received.getLast();
    }

    /** Throws if the message ends the connection. Only a breach of the protocol is final. */
    private static void checkForEnd(Frame frame) throws IOException, SessionException {
        int templateId = frame.templateId();
        if (templateId == Schema.Redirect.ID || templateId == Schema.NewLeaderEvent.ID) {
            throw new IOException("the node does not lead");
        }
        if (templateId == Schema.Terminate.ID) {
            int code = frame.block().getUint8(Schema.Terminate.CODE);
            if (code == Schema.TerminationCode.UNRECOGNIZED
                    || code == Schema.TerminationCode.INVALID_STATE) {
                throw new SessionException("Terminate", code);
            }
            throw new IOException("the node sent Terminate with the code " + code);
        }
    }

    private static boolean isReport(Frame frame) {
        return frame.templateId() >= Schema.FIRST_APPLICATION_ID
                || frame.templateId() == Schema.NotApplied.ID;
    }

    /**
     * Tells whether a report answers a new order or a cancel. A client that sends other requests
     * must add their answers, from the manual's table "Which report answers which message".
     */
    private static boolean isAnswer(Frame report) {
        return switch (report.templateId()) {
            case Schema.ExecutionReportNew.ID,
                    Schema.ExecutionReportRejected.ID,
                    Schema.OrderCancelReject.ID,
                    Schema.BusinessMessageReject.ID -> true;
            case Schema.ExecutionReportCanceled.ID -> isRequested(report.block());
            default -> false;
        };
    }

    private static boolean isRequested(Block canceled) {
        int reason = canceled.getUint8(Schema.ExecutionReportCanceled.EXEC_RESTATEMENT_REASON);
        return reason == Schema.ExecRestatementReason.REQUESTED
                || reason == Schema.ExecRestatementReason.REPLACED_TO_FILLED;
    }

    private static byte[] randomSessionId() {
        byte[] id = new byte[SESSION_ID_LENGTH];
        new SecureRandom().nextBytes(id);
        return id;
    }
}
