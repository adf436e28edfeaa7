import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;

/**
 * The program that "gavel lab certify" tests. It reads commands from its standard input, and prints
 * reports, as the manual's page "Certifying a client" describes.
 *
 * <p>GAVEL_CONNECT has the addresses of the nodes. GAVEL_KEY has the path of the key file, and is
 * not set for a venue without keys. GAVEL_FINGERPRINT may have the venue's fingerprints, with
 * commas between them. GAVEL_ENCRYPTION may be ALWAYS, PLAINTEXT or BEYOND_LOOPBACK. By default it
 * is ALWAYS with a fingerprint, and BEYOND_LOOPBACK without.
 */
public final class Certify implements Application {
    private static final int SECURITY_ID = 1;
    private static final int ACCOUNT = 1;

    private boolean isReady;

    private Certify() {}

    public static void main(String[] args)
            throws IOException, GeneralSecurityException, InterruptedException {
        String addresses = System.getenv("GAVEL_CONNECT");
        if (addresses == null) {
            fail("set GAVEL_CONNECT to the addresses of the nodes, as HOST:PORT,HOST:PORT");
        }
        String keyFile = System.getenv("GAVEL_KEY");
        Key key = keyFile == null ? null : Key.read(Path.of(keyFile));
        Trust trust = trust(keyFile);
        Session session = new Session(parseAddresses(addresses), key, trust, new Certify());
        Thread reader = new Thread(() -> readCommands(session));
        reader.setDaemon(true);
        reader.setUncaughtExceptionHandler((thread, e) -> fail("a command is wrong: " + e));
        reader.start();
        try {
            session.run();
        } catch (SessionException e) {
            fail(e.getMessage());
        }
    }

    @Override
    public void onEstablished() {
        if (!isReady) {
            isReady = true;
            print("ready");
        }
    }

    @Override
    public void onReport(Frame report) {
        Block block = report.block();
        String seq = unsigned(block, Schema.Report.MSG_SEQ_NUM);
        switch (report.templateId()) {
            case Schema.ExecutionReportNew.ID -> print("accepted", seq,
                    unsigned(block, Schema.ExecutionReportNew.CL_ORD_ID));
            case Schema.ExecutionReportRejected.ID -> print("rejected", seq,
                    unsigned(block, Schema.ExecutionReportRejected.CL_ORD_ID));
            case Schema.OrderCancelReject.ID -> print("rejected", seq,
                    unsigned(block, Schema.OrderCancelReject.CL_ORD_ID));
            case Schema.BusinessMessageReject.ID -> print("rejected", seq,
                    unsigned(block, Schema.BusinessMessageReject.BUSINESS_REJECT_REF_ID));
            case Schema.ExecutionReportCanceled.ID -> print("canceled", seq,
                    unsigned(block, Schema.ExecutionReportCanceled.ORIG_CL_ORD_ID));
            case Schema.ExecutionReportTrade.ID,
                    Schema.ExecutionReportTrade.FUNDED_ID -> print("fill", seq,
                    unsigned(block, Schema.ExecutionReportTrade.CL_ORD_ID),
                    unsigned(block, Schema.ExecutionReportTrade.LAST_QTY),
                    Long.toString(block.getPrice(Schema.ExecutionReportTrade.LAST_PX)),
                    unsigned(block, Schema.ExecutionReportTrade.TRD_MATCH_ID));
            case Schema.ExecutionReportTradeCancel.ID,
                    Schema.ExecutionReportTradeCancel.FUNDED_ID -> print("bust", seq,
                    unsigned(block, Schema.ExecutionReportTradeCancel.TRD_MATCH_ID));
            default -> {
                // Other reports have no line.
            }
        }
    }

    @Override
    public void onRollback(long lastKeptSeqNum) {
        print("rollback", Long.toString(lastKeptSeqNum));
    }

    @Override
    public void onReportsLost(long firstSeqNum, long lastSeqNum) {
        System.err.println("the venue no longer has reports " + firstSeqNum + " to " + lastSeqNum);
    }

    @Override
    public void onSessionForgotten(List<Frame> unanswered) {
        System.err.println("the venue forgot the session; unanswered: " + unanswered.size());
    }

    private static void readCommands(Session session) {
        Scanner input = new Scanner(System.in);
        while (input.hasNextLine()) {
            session.submit(parseCommand(input.nextLine()));
        }
        session.leave();
    }

    private static Frame parseCommand(String line) {
        Scanner words = new Scanner(line);
        String verb = words.next();
        long clOrdId = Long.parseUnsignedLong(words.next());
        if (verb.equals("cancel")) {
            long origClOrdId = Long.parseUnsignedLong(words.next());
            return Messages.cancel(clOrdId, origClOrdId, SECURITY_ID, parseSide(words.next()));
        }
        long quantity = Long.parseUnsignedLong(words.next());
        long price = Long.parseLong(words.next());
        return Messages.limitOrder(clOrdId, SECURITY_ID, ACCOUNT, parseSide(verb), quantity, price);
    }

    private static char parseSide(String word) {
        return switch (word) {
            case "buy" -> Schema.Side.BUY;
            case "sell" -> Schema.Side.SELL;
            default -> throw new IllegalArgumentException(word + " is neither buy nor sell");
        };
    }

    private static Trust trust(String keyFile) throws IOException {
        String venues = System.getenv("GAVEL_FINGERPRINT");
        String usual = venues == null ? "BEYOND_LOOPBACK" : "ALWAYS";
        return new Trust(
                Trust.Encryption.valueOf(System.getenv().getOrDefault("GAVEL_ENCRYPTION", usual)),
                venues == null ? List.of() : List.of(venues.split(",")),
                keyFile == null ? null : Path.of(keyFile));
    }

    private static List<InetSocketAddress> parseAddresses(String text) {
        List<InetSocketAddress> addresses = new ArrayList<>();
        for (String address : text.split(",")) {
            int colon = address.lastIndexOf(':');
            int port = Integer.parseInt(address.substring(colon + 1));
            addresses.add(new InetSocketAddress(address.substring(0, colon), port));
        }
        return addresses;
    }

    private static String unsigned(Block block, int offset) {
        return Long.toUnsignedString(block.getUint64(offset));
    }

    private static void print(String... words) {
        System.out.println(String.join(" ", words));
        System.out.flush();
    }

    private static void fail(String message) {
        System.err.println(message);
        System.exit(1);
    }
}
