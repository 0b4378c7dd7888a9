package io.coppice.partner;

import io.coppice.common.Diagnostic;

/**
 * A status event of a {@link PartnerNode}. Events stay on this machine, and may describe its data.
 */
public sealed interface PartnerEvent {

  /** The event as one line for people. The wording may change between versions. */
  String text();

  /** The event with its severity and code. Each kind of warning has a code of its own. */
  default Diagnostic diagnostic() {
    return Diagnostic.info(text());
  }

  /**
   * Whether the data's owner should read this event. {@code coppice join} shows unimportant events
   * only with {@code --verbose}.
   */
  default boolean isImportant() {
    return this instanceof Problem || this instanceof Notice;
  }

  /** The partner has joined a run, and is loading the run's current model before it trains. */
  record Joined(String run) implements PartnerEvent {
    @Override
    public String text() {
      return "Joined run " + run + ".";
    }
  }

  /** The partner takes part in the rounds of a run. */
  record Training(String run) implements PartnerEvent {
    @Override
    public String text() {
      return "Run " + run + " uses your data.";
    }
  }

  /** A run has ended. Use {@link PartnerNode#awaitModel} to wait until its model is verified. */
  record Finished(String run) implements PartnerEvent {
    @Override
    public String text() {
      return "Run " + run + " is finished.";
    }
  }

  /** The partner stays out of a run, or something has failed and is retried. */
  record Problem(String text) implements PartnerEvent {
    @Override
    public Diagnostic diagnostic() {
      return Diagnostic.warning("problem", text);
    }
  }

  /** Anything else that the owner should know about runs, data and models. */
  record Notice(Diagnostic diagnostic) implements PartnerEvent {
    /** Creates a notice that is not a warning. */
    public Notice(String text) {
      this(Diagnostic.info(text));
    }

    @Override
    public String text() {
      return diagnostic.toString();
    }
  }

  /** Information that needs no action, such as a run's memory use. */
  record Detail(String text) implements PartnerEvent {}
}
