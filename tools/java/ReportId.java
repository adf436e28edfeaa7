import java.util.List;

/** A report's number in the session, and the index and term of its record in the venue's log. */
record ReportId(long seqNum, long logIndex, long logTerm) {
    /** Establish names this as the last report while the client has none. */
    static final ReportId NONE = new ReportId(0, 0, 0);

    static ReportId of(Frame report) {
        Block block = report.block();
        return new ReportId(
                block.getUint64(Schema.Report.MSG_SEQ_NUM),
                block.getUint64(Schema.Report.LOG_INDEX),
                block.getUint64(Schema.Report.LOG_TERM));
    }

    /** Tells whether the report is still in the log that an EstablishmentReject describes. */
    boolean survives(Block reject, List<Block> termRuns) {
        long termAtIndex = logTerm;
        for (Block run : termRuns) {
            if (run.getUint64(Schema.TermRuns.FIRST_INDEX) <= logIndex) {
                termAtIndex = run.getUint64(Schema.TermRuns.RUN_TERM);
            }
        }
        return seqNum < reject.getUint64(Schema.EstablishmentReject.NEXT_SEQ_NO)
                && logIndex <= reject.getUint64(Schema.EstablishmentReject.LOG_INDEX)
                && logTerm == termAtIndex;
    }
}
