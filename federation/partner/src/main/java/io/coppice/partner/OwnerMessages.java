package io.coppice.partner;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.UserError;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.slf4j.LoggerFactory;

/**
 * Passes events to the listener, one at a time. The latest important ones are also saved in {@link
 * PartnerFiles#NEWS}, so that the data's owner can read them later. Thread-safe.
 */
final class OwnerMessages implements Notifier {

  private static final int NEWS_LINES = 12;
  private static final Duration PROGRESS_PAUSE = Duration.ofSeconds(55);

  private final PartnerHome home;
  private final Consumer<PartnerEvent> listener;
  private volatile boolean keepsNews;
  private long nextProgress = System.nanoTime();

  OwnerMessages(PartnerHome home, Consumer<PartnerEvent> listener) {
    this.home = home;
    this.listener = listener;
  }

  /**
   * Starts saving important events. Call it after start-up, because the file keeps only a few
   * lines, and the routine start-up messages would displace them.
   */
  void startKeepingNews() {
    keepsNews = true;
  }

  @Override
  public void accept(Diagnostic line) {
    tell(new PartnerEvent.Notice(line));
  }

  /** Passes a transient message to the listener without saving it. */
  synchronized void mention(String line) {
    listener.accept(new PartnerEvent.Notice(line));
  }

  /**
   * Shows progress about once a minute. Further lines are details, so that rounds stay readable.
   */
  synchronized void progress(String line) {
    if (System.nanoTime() - nextProgress < 0) {
      detail(line);
    } else {
      nextProgress = System.nanoTime() + PROGRESS_PAUSE.toNanos();
      mention(line);
    }
  }

  void detail(String line) {
    tell(new PartnerEvent.Detail(line));
  }

  synchronized void tell(PartnerEvent event) {
    listener.accept(event);
    if (event.isImportant() && keepsNews) {
      try {
        addNews(event);
      } catch (UserError e) { // a full disk must not stop the caller, which may be erasing rows
        LoggerFactory.getLogger(PartnerNode.class).warn(e.getMessage());
      }
    }
  }

  private void addNews(PartnerEvent event) {
    List<String> news = new ArrayList<>(home.lines(PartnerFiles.NEWS));
    news.add(LocalDate.now(ZoneId.systemDefault()) + "  " + event.text());
    home.write(
        PartnerFiles.NEWS,
        "What happened last.",
        news.stream().skip(Math.max(0, news.size() - NEWS_LINES)));
  }
}
