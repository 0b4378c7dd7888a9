package io.coppice.page.live;

/**
 * What each agent did in a round. Two bytes per agent, so that many agents and rounds fit into
 * memory and into a browser. Agents are numbered in the order in which they joined.
 */
final class Attendance {

  static final char NOT_ASKED = '-';
  static final char ASKED = 'a';

  /** Has sent an update that has no verdict yet. */
  static final char REPORTED = 'r';

  static final char COUNTED = 'c';
  static final char REJECTED = 'x';

  /** Was silent until the round closed. */
  static final char SILENT = 's';

  private static final char UNKNOWN = ' ';
  private static final char MIN_LETTER = 'A';
  private static final char MAX_LETTER = 'z';

  private final StringBuilder fates = new StringBuilder(0);
  private final StringBuilder training = new StringBuilder(0);

  char fate(int agent) {
    return agent < fates.length() ? fates.charAt(agent) : NOT_ASKED;
  }

  void set(int agent, char fate) {
    grow(agent);
    fates.setCharAt(agent, fate);
  }

  /** Notes how long an agent has trained. */
  void trained(int agent, double seconds) {
    grow(agent);
    training.setCharAt(agent, letter(seconds));
  }

  private void grow(int agent) {
    int missing = Math.max(0, agent + 1 - fates.length());
    fates.repeat(NOT_ASKED, missing);
    training.repeat(UNKNOWN, missing);
  }

  /** A duration as a letter. A is a millisecond; every third letter doubles it. */
  private static char letter(double seconds) {
    double doublings = Math.log(Math.max(seconds, 1e-3) * 1e3) / Math.log(2);
    return (char) Math.min(MAX_LETTER, MIN_LETTER + Math.round(3 * doublings));
  }

  /** What the agents did, one letter each. */
  String fates() {
    return fates.toString();
  }

  /** How long the agents trained, one letter each; a space if unknown. */
  String training() {
    return training.toString();
  }
}
