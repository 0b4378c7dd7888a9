package io.coppice.page;

import com.microsoft.playwright.BrowserContext;
import com.microsoft.playwright.Page;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Measures how soon a browser with an empty cache shows a run that continues (CONTRIBUTING.md). */
@EnabledIfSystemProperty(
    named = PageSpeedTest.ADDRESS,
    matches = ".+",
    disabledReason = "It times a running demo; name that with -Dpage.address=ADDRESS.")
class PageSpeedTest {

  static final String ADDRESS = "page.address";

  private static final int VISITS = 11;

  /**
   * Records when the first figures and curves are painted, in milliseconds since the visit began.
   */
  private static final String WATCH =
      """
      window.seen = { figures: 0, curves: 0 };
      const painted = what => requestAnimationFrame(() => setTimeout(() => seen[what] ||= performance.now()));
      new MutationObserver(() => {
        if (/\\d/.test(document.querySelector('h1')?.textContent)) painted('figures');
        if (document.querySelector('coppice-curves canvas')) painted('curves');
      }).observe(document, { childList: true, characterData: true, subtree: true });
      """;

  @Test
  void showsARunQuickly() {
    List<Double> figures = new ArrayList<>();
    List<Double> curves = new ArrayList<>();
    try (TestBrowser chromium = new TestBrowser()) {
      for (int visit = 0; visit < VISITS; visit++) {
        try (BrowserContext context = chromium.browser().newContext()) {
          context.addInitScript(WATCH);
          Page page = context.newPage();
          page.navigate(System.getProperty(ADDRESS));
          page.waitForFunction("() => window.seen.figures && window.seen.curves");
          figures.add(((Number) page.evaluate("() => window.seen.figures")).doubleValue());
          curves.add(((Number) page.evaluate("() => window.seen.curves")).doubleValue());
        }
      }
    }
    System.out.printf(
        "first figures after %.0f ms, curves after %.0f ms (medians)%n",
        median(figures), median(curves));
  }

  private static double median(List<Double> values) {
    return values.stream().sorted().skip(values.size() / 2).findFirst().orElseThrow();
  }
}
