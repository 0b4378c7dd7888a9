package io.coppice.run.policy;

/**
 * The lottery ticket (Frankle and Carbin: The Lottery Ticket Hypothesis, ICLR 2019): the final mask
 * of another run, with that run's initial weights.
 */
public final class Reinit extends FixedMask {

  @Override
  public String name() {
    return "reinit";
  }

  @Override
  public String summary() {
    return "the final mask of another run, with that run's initial weights";
  }

  @Override
  public Inheritance inherits() {
    return Inheritance.MASK;
  }
}
