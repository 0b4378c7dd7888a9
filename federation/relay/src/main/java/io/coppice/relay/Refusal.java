package io.coppice.relay;

import java.util.Locale;

/** Ends a request with an HTTP error status. The message is one sentence for the user. */
final class Refusal extends RuntimeException {

  private final int status;
  private final boolean loginHelps;

  private Refusal(int status, boolean loginHelps, String sentence) {
    super(sentence, null, false, false); // no stack trace, because this is not a bug
    this.status = status;
    this.loginHelps = loginHelps;
  }

  static Refusal of(int status, String sentence, Object... values) {
    return new Refusal(status, false, String.format(Locale.ROOT, sentence, values));
  }

  /** A refusal that tells the client to log in again. */
  static Refusal login(String sentence) {
    return new Refusal(403, true, sentence);
  }

  int status() {
    return status;
  }

  boolean loginHelps() {
    return loginHelps;
  }
}
