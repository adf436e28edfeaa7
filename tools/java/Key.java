import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.interfaces.EdECPrivateKey;
import java.security.spec.NamedParameterSpec;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;

/** The firm's Ed25519 key, which signs Negotiate and Establish. */
final class Key {
    private static final String ALGORITHM = "Ed25519";
    private static final byte[] PREFIX = "GAVEL-SESSION-01".getBytes(StandardCharsets.US_ASCII);
    private static final int SIGNED_LENGTH = 74;
    private static final int PUBLIC_KEY_LENGTH = 32;

    private final KeyPair pair;

    private Key(KeyPair pair) {
        this.pair = pair;
    }

    /** Reads a key file, whose only line besides comments is the seed in hexadecimal. */
    static Key read(Path file) throws IOException, GeneralSecurityException {
        List<String> lines = Files.readAllLines(file).stream()
                .map(String::strip)
                .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                .toList();
        if (lines.size() != 1 || !lines.get(0).matches("\\p{XDigit}{64}")) {
            throw new IOException(file + " must have one line of 64 hexadecimal digits");
        }
        return new Key(derivePair(HexFormat.of().parseHex(lines.get(0))));
    }

    /** Returns the plain public key, which is the end of its X.509 encoding. */
    byte[] publicKey() {
        byte[] encoded = pair.getPublic().getEncoded();
        return Arrays.copyOfRange(encoded, encoded.length - PUBLIC_KEY_LENGTH, encoded.length);
    }

    /** Signs one Negotiate or Establish for the connection that gave this challenge. */
    byte[] sign(Challenge challenge, byte[] sessionId, long timestamp, int templateId) {
        ByteBuffer signed = ByteBuffer.allocate(SIGNED_LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        signed.put(PREFIX);
        signed.put(challenge.nonce());
        signed.put(sessionId);
        signed.putLong(timestamp);
        signed.putShort((short) templateId);
        try {
            Signature signature = Signature.getInstance(ALGORITHM);
            signature.initSign(pair.getPrivate());
            signature.update(signed.array());
            signature.update(challenge.fingerprint());
            return signature.sign();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("the key cannot sign", e);
        }
    }

    /**
     * The JDK has no call that derives a public key from a seed. Its generator of key pairs does
     * so when it gets the seed in place of random bytes.
     */
    private static KeyPair derivePair(byte[] seed) throws GeneralSecurityException {
        SecureRandom source = new SecureRandom() {
            private static final long serialVersionUID = 1;

            @Override
            public void nextBytes(byte[] bytes) {
                System.arraycopy(seed, 0, bytes, 0, seed.length);
            }
        };
        KeyPairGenerator generator = KeyPairGenerator.getInstance(ALGORITHM);
        generator.initialize(NamedParameterSpec.ED25519, source);
        KeyPair pair = generator.generateKeyPair();
        EdECPrivateKey privateKey = (EdECPrivateKey) pair.getPrivate();
        if (!Arrays.equals(seed, privateKey.getBytes().orElse(null))) {
            throw new GeneralSecurityException("the generator of key pairs did not use the seed");
        }
        return pair;
    }
}
