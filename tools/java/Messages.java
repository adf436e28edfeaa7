import java.time.Instant;
import java.time.temporal.ChronoUnit;

/** Builds the messages that the client sends. A field that is not set here is 0. */
final class Messages {
    private Messages() {}

    /** In a venue without keys, the key and the challenge are null. */
    static Frame negotiate(byte[] sessionId, Key key, Challenge challenge) {
        long timestamp = now();
        Frame frame = Frame.of(Schema.Negotiate.ID, Schema.Negotiate.BLOCK_LENGTH);
        Block block = frame.block();
        block.putBytes(Schema.Negotiate.SESSION_ID, sessionId);
        block.putUint64(Schema.Negotiate.TIMESTAMP, timestamp);
        block.putUint8(Schema.Negotiate.CLIENT_FLOW, Schema.FlowType.IDEMPOTENT);
        if (key != null) {
            byte[] signature = key.sign(challenge, sessionId, timestamp, Schema.Negotiate.ID);
            block.putBytes(Schema.Negotiate.PUBLIC_KEY, key.publicKey());
            block.putBytes(Schema.Negotiate.SIGNATURE, signature);
        }
        return frame;
    }

    /** In a venue without keys, the key and the challenge are null. */
    static Frame establish(byte[] sessionId, Key key, Challenge challenge, int keepaliveMs,
            long next, ReportId last) {
        long timestamp = now();
        Frame frame = Frame.of(Schema.Establish.ID, Schema.Establish.BLOCK_LENGTH);
        Block block = frame.block();
        block.putBytes(Schema.Establish.SESSION_ID, sessionId);
        block.putUint64(Schema.Establish.TIMESTAMP, timestamp);
        block.putUint32(Schema.Establish.KEEPALIVE_INTERVAL, keepaliveMs);
        block.putUint64(Schema.Establish.NEXT_SEQ_NO, next);
        block.putUint64(Schema.Establish.LAST_TERM, last.logTerm());
        block.putUint64(Schema.Establish.LAST_INDEX, last.logIndex());
        block.putUint64(Schema.Establish.LAST_SEQ_NUM, last.seqNum());
        if (key != null) {
            byte[] signature = key.sign(challenge, sessionId, timestamp, Schema.Establish.ID);
            block.putBytes(Schema.Establish.PUBLIC_KEY, key.publicKey());
            block.putBytes(Schema.Establish.SIGNATURE, signature);
        }
        return frame;
    }

    static Frame sequence(long nextSeqNo) {
        Frame frame = Frame.of(Schema.Sequence.ID, Schema.Sequence.BLOCK_LENGTH);
        frame.block().putUint64(Schema.Sequence.NEXT_SEQ_NO, nextSeqNo);
        return frame;
    }

    static Frame heartbeat() {
        return Frame.of(Schema.UnsequencedHeartbeat.ID, Schema.UnsequencedHeartbeat.BLOCK_LENGTH);
    }

    static Frame retransmitRequest(byte[] sessionId, long fromSeqNo, long count) {
        Frame frame = Frame.of(Schema.RetransmitRequest.ID, Schema.RetransmitRequest.BLOCK_LENGTH);
        Block block = frame.block();
        block.putBytes(Schema.RetransmitRequest.SESSION_ID, sessionId);
        block.putUint64(Schema.RetransmitRequest.TIMESTAMP, now());
        block.putUint64(Schema.RetransmitRequest.FROM_SEQ_NO, fromSeqNo);
        block.putUint64(Schema.RetransmitRequest.COUNT, count);
        return frame;
    }

    static Frame terminate(byte[] sessionId) {
        Frame frame = Frame.of(Schema.Terminate.ID, Schema.Terminate.BLOCK_LENGTH);
        Block block = frame.block();
        block.putBytes(Schema.Terminate.SESSION_ID, sessionId);
        block.putUint8(Schema.Terminate.CODE, Schema.TerminationCode.FINISHED);
        return frame;
    }

    /** The order is good till cancelled. Its price is in units of 10^-9. */
    static Frame limitOrder(
            long clOrdId, int securityId, int account, char side, long quantity, long price) {
        Frame frame = Frame.of(Schema.NewOrderSingle.ID, Schema.NewOrderSingle.BLOCK_LENGTH);
        Block block = frame.block();
        block.putUint64(Schema.NewOrderSingle.CL_ORD_ID, clOrdId);
        block.putUint32(Schema.NewOrderSingle.SECURITY_ID, securityId);
        block.putUint8(Schema.NewOrderSingle.SIDE, side);
        block.putUint8(Schema.NewOrderSingle.ORD_TYPE, Schema.OrdType.LIMIT);
        block.putUint8(Schema.NewOrderSingle.TIME_IN_FORCE, Schema.TimeInForce.GTC);
        block.putPrice(Schema.NewOrderSingle.PRICE, price);
        block.putUint64(Schema.NewOrderSingle.ORDER_QTY, quantity);
        block.putPrice(Schema.NewOrderSingle.STOP_PX, Schema.NULL_PRICE);
        block.putUint32(Schema.NewOrderSingle.ACCOUNT, account);
        return frame;
    }

    static Frame cancel(long clOrdId, long origClOrdId, int securityId, char side) {
        Frame frame =
                Frame.of(Schema.OrderCancelRequest.ID, Schema.OrderCancelRequest.BLOCK_LENGTH);
        Block block = frame.block();
        block.putUint64(Schema.OrderCancelRequest.CL_ORD_ID, clOrdId);
        block.putUint64(Schema.OrderCancelRequest.ORIG_CL_ORD_ID, origClOrdId);
        block.putUint32(Schema.OrderCancelRequest.SECURITY_ID, securityId);
        block.putUint8(Schema.OrderCancelRequest.SIDE, side);
        return frame;
    }

    private static long now() {
        return ChronoUnit.NANOS.between(Instant.EPOCH, Instant.now());
    }
}
