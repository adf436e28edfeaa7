import java.util.List;

/** What a session tells the firm's program. All calls come from the thread that runs it. */
interface Application {
    /** The session is established. This happens again after every reconnect. */
    void onEstablished();

    /** Each report comes once, in the order of its MsgSeqNum. */
    void onReport(Frame report);

    /** The reports after this number are void. Their orders, fills and busts have not happened. */
    void onRollback(long lastKeptSeqNum);

    /** The venue no longer has these reports. Ask it for the state of the firm's orders. */
    void onReportsLost(long firstSeqNum, long lastSeqNum);

    /**
     * The venue has forgotten the session, and a new one begins with report 1. The unanswered
     * requests may have been applied, so they are not sent again.
     */
    void onSessionForgotten(List<Frame> unanswered);
}
