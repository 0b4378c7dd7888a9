package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.PartnerNode;
import io.coppice.testing.Await;
import io.coppice.testing.Heap;
import java.lang.ref.WeakReference;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A program that embeds a partner may start and close it again and again. */
@Tag("slow")
class ClosedPartnerTest extends CoalitionStory {

  /** Threads inherit their group, which tells the partner's apart from those of other tests. */
  private final ThreadGroup group = new ThreadGroup("partner");

  @Test
  void leavesNeitherThreadsNorData() throws Exception {
    write(operator.file("test.csv"), FirstModelTest.HEAD, FirstModelTest.patients(9));
    startHost();
    found(FirstModelTest.HEAD, FirstModelTest::patients, "north", "east", "west");
    Machine north = joins.keySet().iterator().next();
    joins.get(north).kill();

    FutureTask<WeakReference<PartnerNode>> life = new FutureTask<>(() -> takePart(homeOf(north)));
    Thread.ofPlatform().group(group).start(life);
    start("--run stay-1 --rounds 1 --data " + operator.file("test.csv"));

    Heap.awaitCollected("the partner", life.get());
  }

  private WeakReference<PartnerNode> takePart(PartnerHome home) throws InterruptedException {
    PartnerNode node =
        PartnerNode.builder(home.file(PartnerFiles.INVITATION), home.directory()).start();
    try (node) {
      assertThat(node.awaitModel("stay-1")).exists();
      assertThat(ownThreads()).anyMatch(name -> name.startsWith("HttpClient"));
    }
    // The node is still held, so no collection can end a thread for it.
    Await.until("its threads end", () -> ownThreads().isEmpty(), () -> ownThreads().toString());
    return new WeakReference<>(node);
  }

  private List<String> ownThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getThreadGroup() == group && thread != Thread.currentThread())
        .map(Thread::getName)
        .toList();
  }
}
