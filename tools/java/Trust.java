import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import javax.net.ssl.SSLPeerUnverifiedException;

/**
 * When the client uses TLS, and which venue it then trusts. A venue is known by its fingerprint:
 * the SHA-256 of its certificate. A client that was given none trusts the first venue that
 * establishes its session, and remembers it in a file beside its key.
 */
final class Trust {
    /** The client never falls back to plain text by itself. */
    enum Encryption { BEYOND_LOOPBACK, ALWAYS, PLAINTEXT }

    private final Encryption encryption;
    /** The file KEY.venue, or null without a key file. */
    private final Path file;
    /** Fingerprints in hexadecimal, or null while any venue is trusted. */
    private List<String> venues;

    /** The key file is null in a venue without keys. */
    Trust(Encryption encryption, List<String> fingerprints, Path keyFile) throws IOException {
        this.encryption = encryption;
        this.file = keyFile == null ? null : Path.of(keyFile + ".venue");
        if (!fingerprints.isEmpty()) {
            venues = parse(fingerprints, "the setting");
        } else if (file != null && !Files.notExists(file)) {
            venues = read();
        }
    }

    boolean usesTls(InetAddress address) {
        return switch (encryption) {
            case BEYOND_LOOPBACK -> address == null || !address.isLoopbackAddress();
            case ALWAYS -> true;
            case PLAINTEXT -> false;
        };
    }

    void check(byte[] fingerprint) throws SSLPeerUnverifiedException {
        String venue = HexFormat.of().formatHex(fingerprint);
        if (venues != null && !venues.contains(venue)) {
            throw new SSLPeerUnverifiedException(
                    "the node has the fingerprint " + venue + ", which is not the venue's");
        }
    }

    /** Notes a venue that has established the session. If it is the first, no other is trusted. */
    void remember(byte[] fingerprint) throws SSLPeerUnverifiedException, SessionException {
        String venue = HexFormat.of().formatHex(fingerprint);
        if (venues == null) {
            try {
                venues = file == null ? List.of(venue) : store(venue);
            } catch (IOException e) {
                throw new SessionException(file + " cannot be made: " + e + ". Check that " + venue
                        + " is the venue's fingerprint, and write it into that file");
            }
        }
        check(fingerprint);
    }

    /** Makes the file, whole or not at all. Returns what it names, since another may be first. */
    private List<String> store(String venue) throws IOException {
        Path half = Path.of(file + "." + UUID.randomUUID() + ".tmp");
        String text = "# The fingerprints of the venues that this key logs on to.\n" + venue + "\n";
        try {
            Files.writeString(half, text, StandardOpenOption.CREATE_NEW, StandardOpenOption.SYNC);
            Files.createLink(file, half);
        } catch (IOException e) {
            if (!Files.exists(file)) {
                throw e;
            }
        } finally {
            Files.deleteIfExists(half);
        }
        return read();
    }

    private List<String> read() throws IOException {
        String text = new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
        List<String> lines = text.replace("\uFEFF", "").lines()
                .map(String::strip)
                .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                .toList();
        return parse(lines, file.toString());
    }

    private static List<String> parse(List<String> texts, String source) throws IOException {
        List<String> venues = new ArrayList<>();
        for (String text : texts) {
            // OpenSSL prints colons, and upper case.
            String digits = text.strip().replace(":", "");
            if (!digits.matches("\\p{XDigit}{64}")) {
                throw new IOException(source + ": a fingerprint has 64 hexadecimal digits");
            }
            venues.add(HexFormat.of().formatHex(HexFormat.of().parseHex(digits)));
        }
        return venues;
    }
}
