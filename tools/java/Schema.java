/**
 * The numbers of the schema gavel.xml that this client uses. A message has its template id, and
 * the offset of each field from the start of its block. A message that the client sends also has
 * the length of its block.
 */
final class Schema {
    static final int ID = 18262;
    static final int VERSION = 6;

    /** A price is null when it has this value. Every other optional field is null when it is 0. */
    static final long NULL_PRICE = Long.MAX_VALUE;

    /** Requests and reports have the template ids from this one on. NotApplied is the exception. */
    static final int FIRST_APPLICATION_ID = 100;

    private Schema() {}

    // These messages open, keep and end a session.

    static final class Challenge {
        static final int ID = 22;
        static final int NONCE = 0;
        static final int NONCE_LENGTH = 32;
    }

    static final class Negotiate {
        static final int ID = 1;
        static final int BLOCK_LENGTH = 121;
        static final int SESSION_ID = 0;
        static final int TIMESTAMP = 16;
        static final int CLIENT_FLOW = 24;
        static final int PUBLIC_KEY = 25;
        static final int SIGNATURE = 57;
    }

    static final class NegotiationResponse {
        static final int ID = 2;
    }

    static final class NegotiationReject {
        static final int ID = 3;
        static final int CODE = 24;
    }

    static final class Establish {
        static final int ID = 5;
        static final int BLOCK_LENGTH = 165;
        static final int SESSION_ID = 0;
        static final int TIMESTAMP = 16;
        static final int KEEPALIVE_INTERVAL = 24;
        static final int NEXT_SEQ_NO = 28;
        static final int LAST_TERM = 45;
        static final int LAST_INDEX = 53;
        static final int LAST_SEQ_NUM = 61;
        static final int PUBLIC_KEY = 69;
        static final int SIGNATURE = 101;
    }

    static final class EstablishmentAck {
        static final int ID = 6;
        static final int NEXT_SEQ_NO = 28;
        static final int NEXT_EXPECTED_SEQ_NO = 36;
    }

    static final class EstablishmentReject {
        static final int ID = 7;
        static final int CODE = 24;
        static final int NEXT_SEQ_NO = 25;
        static final int LOG_INDEX = 41;
    }

    /** This group follows the block of EstablishmentAck and of EstablishmentReject. */
    static final class TermRuns {
        static final int RUN_TERM = 0;
        static final int FIRST_INDEX = 8;
    }

    static final class Sequence {
        static final int ID = 8;
        static final int BLOCK_LENGTH = 8;
        static final int NEXT_SEQ_NO = 0;
    }

    static final class UnsequencedHeartbeat {
        static final int ID = 10;
        static final int BLOCK_LENGTH = 0;
    }

    static final class RetransmitRequest {
        static final int ID = 11;
        static final int BLOCK_LENGTH = 40;
        static final int SESSION_ID = 0;
        static final int TIMESTAMP = 16;
        static final int FROM_SEQ_NO = 24;
        static final int COUNT = 32;
    }

    static final class RetransmitReject {
        static final int ID = 13;
        static final int OLDEST_SEQ_NO = 24;
    }

    static final class Terminate {
        static final int ID = 14;
        static final int BLOCK_LENGTH = 17;
        static final int SESSION_ID = 0;
        static final int CODE = 16;
    }

    static final class Redirect {
        static final int ID = 23;
    }

    static final class NewLeaderEvent {
        static final int ID = 24;
    }

    // These messages are requests.

    static final class NewOrderSingle {
        static final int ID = 100;
        static final int BLOCK_LENGTH = 101;
        static final int CL_ORD_ID = 0;
        static final int SECURITY_ID = 8;
        static final int SIDE = 12;
        static final int ORD_TYPE = 13;
        static final int TIME_IN_FORCE = 14;
        static final int PRICE = 16;
        static final int ORDER_QTY = 24;
        static final int STOP_PX = 32;
        static final int ACCOUNT = 72;
    }

    static final class OrderCancelRequest {
        static final int ID = 101;
        static final int BLOCK_LENGTH = 29;
        static final int CL_ORD_ID = 0;
        static final int ORIG_CL_ORD_ID = 8;
        static final int SECURITY_ID = 24;
        static final int SIDE = 28;
    }

    // These messages are reports.

    /** Every report begins with these fields. */
    static final class Report {
        static final int MSG_SEQ_NUM = 0;
        static final int LOG_INDEX = 8;
        static final int LOG_TERM = 16;
    }

    static final class NotApplied {
        static final int ID = 18;
    }

    static final class ExecutionReportNew {
        static final int ID = 110;
        static final int CL_ORD_ID = 58;
    }

    static final class ExecutionReportTrade {
        static final int ID = 111;
        /** In a funded instrument, the report has this id, and further fields at its end. */
        static final int FUNDED_ID = 155;
        static final int CL_ORD_ID = 58;
        static final int LAST_PX = 113;
        static final int LAST_QTY = 121;
        static final int TRD_MATCH_ID = 129;
    }

    static final class ExecutionReportCanceled {
        static final int ID = 112;
        static final int ORIG_CL_ORD_ID = 113;
        static final int EXEC_RESTATEMENT_REASON = 121;
    }

    static final class ExecutionReportRejected {
        static final int ID = 114;
        static final int CL_ORD_ID = 58;
    }

    static final class OrderCancelReject {
        static final int ID = 117;
        static final int CL_ORD_ID = 50;
    }

    static final class BusinessMessageReject {
        static final int ID = 119;
        static final int BUSINESS_REJECT_REF_ID = 58;
    }

    static final class ExecutionReportTradeCancel {
        static final int ID = 127;
        /** In a funded instrument, the report has this id, and further fields at its end. */
        static final int FUNDED_ID = 156;
        static final int TRD_MATCH_ID = 82;
    }

    // These are the values of enumerations.

    static final class FlowType {
        static final int IDEMPOTENT = 1;
    }

    static final class NegotiationRejectCode {
        static final int DUPLICATE_ID = 2;
    }

    static final class EstablishmentRejectCode {
        static final int UNNEGOTIATED = 0;
        static final int ALREADY_ESTABLISHED = 1;
        static final int ROLLED_BACK = 100;
    }

    static final class TerminationCode {
        static final int FINISHED = 0;
        static final int UNRECOGNIZED = 101;
        static final int INVALID_STATE = 102;
    }

    static final class Side {
        static final char BUY = '1';
        static final char SELL = '2';
    }

    static final class OrdType {
        static final char LIMIT = '2';
    }

    static final class TimeInForce {
        static final char GTC = '1';
    }

    static final class ExecRestatementReason {
        static final int REQUESTED = 100;
        static final int REPLACED_TO_FILLED = 102;
    }
}
