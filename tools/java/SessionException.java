/** The client cannot go on, and reconnecting would not help. */
final class SessionException extends Exception {
    private static final long serialVersionUID = 1;

    SessionException(String reason) {
        super(reason);
    }

    SessionException(String messageName, int code) {
        super("the node sent " + messageName + " with the code " + code);
    }
}
