package io.coppice.aggregator;

import io.coppice.aggregator.task.Pacing;
import java.util.Collection;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import org.apache.kafka.common.TopicPartition;

/** Does all work at once, in the calling thread and one transaction, unless a test changes that. */
public final class TestPacing implements Pacing {

  public Executor restorer = Runnable::run;
  public Executor rereader = Runnable::run;
  public BooleanSupplier hasRoom = () -> true;
  public boolean isHolding;

  @Override
  public void restore(Runnable work) {
    restorer.execute(work);
  }

  @Override
  public void reread(Runnable work) {
    rereader.execute(work);
  }

  @Override
  public void hold(Collection<TopicPartition> inputs) {
    isHolding = true;
  }

  @Override
  public void release(Collection<TopicPartition> inputs) {
    isHolding = false;
  }

  @Override
  public boolean claim(long bytes) {
    return hasRoom.getAsBoolean();
  }
}
