/**
 * What a connection gives its logon to sign: the node's nonce, and the fingerprint of the
 * certificate that the node has shown. The fingerprint is empty in plain text.
 */
record Challenge(byte[] nonce, byte[] fingerprint) {}
