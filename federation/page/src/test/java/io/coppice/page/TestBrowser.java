package io.coppice.page;

import com.microsoft.playwright.Browser;
import com.microsoft.playwright.BrowserType;
import com.microsoft.playwright.Page;
import com.microsoft.playwright.Playwright;
import com.microsoft.playwright.assertions.PlaywrightAssertions;
import io.coppice.testing.Await;
import io.coppice.testing.Tools;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Drives the machine's own Chromium with Playwright and Node.js. If one is missing, the test is
 * skipped; on a build server it fails.
 */
public final class TestBrowser implements AutoCloseable {

  private static final List<String> CHROMIUM =
      List.of("chromium", "chromium-browser", "google-chrome-stable", "google-chrome");

  private final Playwright playwright;
  private final Browser browser;

  public TestBrowser() {
    PlaywrightAssertions.setDefaultAssertionTimeout((double) Await.LIMIT.toMillis());
    Path chromium = find("a Chromium browser", CHROMIUM);
    System.setProperty("playwright.nodejs.path", find("Node.js", List.of("node")).toString());
    this.playwright =
        Playwright.create(
            new Playwright.CreateOptions().setEnv(Map.of("PLAYWRIGHT_SKIP_BROWSER_DOWNLOAD", "1")));
    this.browser =
        playwright
            .chromium()
            .launch(
                new BrowserType.LaunchOptions()
                    .setExecutablePath(chromium)
                    .setArgs(
                        List.of(
                            "--disable-gpu",
                            "--disable-background-networking",
                            "--disable-component-update",
                            "--disable-sync",
                            "--disable-quic")));
  }

  /** Opens an address in a window of a phone's width. */
  public Page onPhone(String address) {
    Page page = browser.newPage(new Browser.NewPageOptions().setViewportSize(390, 800));
    page.setDefaultTimeout((double) Await.LIMIT.toMillis());
    page.navigate(address);
    return page;
  }

  /** Whether neither the page nor one of its tables scrolls sideways. */
  public static boolean fitsItsWidth(Page page) {
    return (boolean)
        page.evaluate(
            "() => [...document.querySelectorAll('html, .wide')].every(box => box.scrollWidth <= box.clientWidth)");
  }

  Browser browser() {
    return browser;
  }

  private static Path find(String what, List<String> names) {
    Optional<Path> found =
        Stream.of(System.getenv("PATH").split(File.pathSeparator))
            .flatMap(directory -> names.stream().map(name -> Path.of(directory, name)))
            .filter(Files::isExecutable)
            .findFirst();
    Tools.need(found.isPresent(), what + " on the PATH");
    return found.orElseThrow();
  }

  @Override
  public void close() {
    playwright.close();
  }
}
