package io.coppice.page;

import static org.assertj.core.api.Assertions.assertThat;

import com.microsoft.playwright.Browser;
import com.microsoft.playwright.BrowserContext;
import com.microsoft.playwright.Page;
import com.microsoft.playwright.options.ColorScheme;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.page.web.PageAccess;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.testing.Repository;
import java.awt.image.BufferedImage;
import java.awt.image.DataBuffer;
import java.awt.image.IndexColorModel;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import javax.imageio.IIOImage;
import javax.imageio.ImageIO;
import javax.imageio.ImageTypeSpecifier;
import javax.imageio.ImageWriter;
import javax.imageio.metadata.IIOMetadata;
import javax.imageio.metadata.IIOMetadataNode;
import javax.imageio.stream.ImageOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Takes the pictures of a run for the documentation (CONTRIBUTING.md). */
@EnabledIfSystemProperty(
    named = PicturesTest.LOG,
    matches = ".+",
    disabledReason = "It renews the docs' pictures; name a demo's log with -Dpictures.log=DIR.")
class PicturesTest {

  static final String LOG = "pictures.log";

  private static final Path IMAGES = Repository.file("docs/images");
  private static final int FRAMES = 31;
  private static final int MAX_BYTES = 2_000_000;

  /** Draws the stool and a line of text on a separate picture. */
  private static final String FRAME =
      """
      () => {
        const stool = document.querySelector('coppice-stool canvas');
        const style = getComputedStyle(document.querySelector('h1'));
        const frame = document.createElement('canvas');
        frame.width = stool.width;
        frame.height = stool.height + 56;
        const context = frame.getContext('2d');
        context.fillStyle = getComputedStyle(document.body).backgroundColor;
        context.fillRect(0, 0, frame.width, frame.height);
        context.drawImage(stool, 0, 0);
        context.fillStyle = style.color;
        context.font = `26px ${style.fontFamily}`;
        context.textAlign = 'center';
        context.fillText(document.querySelector('h1').textContent, frame.width / 2, stool.height + 26);
        return frame.toDataURL().split(',')[1];
      }
      """;

  @Test
  void makesPictures() throws Exception {
    Path directory = Repository.file(System.getProperty(LOG));
    Files.createDirectories(IMAGES);
    try (TestBrowser chromium = new TestBrowser();
        EmbeddedCluster cluster = EmbeddedCluster.startProtected(directory, EmbeddedCluster.SMALL);
        PageServer server =
            new PageServer(
                EventLog.of(cluster.config()), PageAccess.open(List.of()), "127.0.0.1", 0)) {
      TrainingPlan run =
          TrainingPlans.find(EventLog.of(cluster.config()), Optional.empty()).orElseThrow();
      String address = server.address() + "/#/run/" + run.id();
      for (ColorScheme scheme : List.of(ColorScheme.LIGHT, ColorScheme.DARK)) {
        try (BrowserContext context = context(chromium, scheme, 1280, 760)) {
          Page page = open(context, address);
          String name = "page-" + scheme.name().toLowerCase(Locale.ROOT) + ".png";
          BufferedImage picture = image(page.screenshot());
          picture = new Palette(List.of(picture)).apply(picture, null);
          ImageIO.write(picture, "png", IMAGES.resolve(name).toFile());
        }
      }
      try (BrowserContext context = context(chromium, ColorScheme.DARK, 340, 700)) {
        Page page = open(context, address);
        List<BufferedImage> frames = new ArrayList<>();
        for (int f = 0; f < FRAMES; f++) {
          int round = f * run.lastRound() / (FRAMES - 1);
          page.evaluate(
              "round => { location.hash = location.hash.split('?')[0] + '?round=' + round }",
              round);
          awaitPicture(page);
          frames.add(image(Base64.getDecoder().decode((String) page.evaluate(FRAME))));
        }
        write(frames, IMAGES.resolve("pruning.gif"));
      }
    }
    assertThat(Files.size(IMAGES.resolve("pruning.gif"))).isLessThan(MAX_BYTES);
  }

  private static BrowserContext context(
      TestBrowser chromium, ColorScheme scheme, int width, int height) {
    return chromium
        .browser()
        .newContext(
            new Browser.NewContextOptions()
                .setColorScheme(scheme)
                .setViewportSize(width, height)
                .setDeviceScaleFactor(1.5));
  }

  private static Page open(BrowserContext context, String address) {
    Page page = context.newPage();
    page.navigate(address);
    awaitPicture(page);
    return page;
  }

  /** Waits until masks are drawn. */
  private static void awaitPicture(Page page) {
    page.waitForFunction("() => document.querySelector('coppice-stool')?.isComplete");
    page.evaluate(
        "() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))");
  }

  private static BufferedImage image(byte[] png) throws IOException {
    return ImageIO.read(new ByteArrayInputStream(png));
  }

  /** Writes an endless animation that pauses at its last picture. */
  private static void write(List<BufferedImage> frames, Path file) throws IOException {
    Files.deleteIfExists(file);
    Palette palette = new Palette(frames);
    ImageWriter writer = ImageIO.getImageWritersByFormatName("gif").next();
    try (ImageOutputStream out = ImageIO.createImageOutputStream(file.toFile())) {
      writer.setOutput(out);
      writer.prepareWriteSequence(null);
      for (int f = 0; f < frames.size(); f++) {
        BufferedImage frame = palette.apply(frames.get(f), f == 0 ? null : frames.get(f - 1));
        IIOMetadata metadata = writer.getDefaultImageMetadata(new ImageTypeSpecifier(frame), null);
        String format = metadata.getNativeMetadataFormatName();
        IIOMetadataNode root = new IIOMetadataNode(format);
        IIOMetadataNode control = new IIOMetadataNode("GraphicControlExtension");
        control.setAttribute("disposalMethod", "doNotDispose");
        control.setAttribute("userInputFlag", "FALSE");
        control.setAttribute("transparentColorFlag", "TRUE");
        control.setAttribute("transparentColorIndex", "0");
        control.setAttribute("delayTime", f == frames.size() - 1 ? "300" : "20");
        root.appendChild(control);
        IIOMetadataNode extensions = new IIOMetadataNode("ApplicationExtensions");
        IIOMetadataNode loop = new IIOMetadataNode("ApplicationExtension");
        loop.setAttribute("applicationID", "NETSCAPE");
        loop.setAttribute("authenticationCode", "2.0");
        loop.setUserObject(new byte[] {1, 0, 0});
        extensions.appendChild(loop);
        root.appendChild(extensions);
        metadata.mergeTree(format, root);
        writer.writeToSequence(new IIOImage(frame, null, metadata), null);
      }
      writer.endWriteSequence();
    } finally {
      writer.dispose();
    }
  }

  /** The most frequent colours of some pictures. Few colours make small files. */
  private static final class Palette {
    private static final int COLOURS = 255;

    private final int[] colours;
    private final IndexColorModel model;
    private final Map<Integer, Integer> nearest = new HashMap<>();

    Palette(List<BufferedImage> pictures) {
      Map<Integer, Integer> counts = new HashMap<>();
      for (BufferedImage picture : pictures) {
        for (int colour : pixels(picture)) {
          counts.merge(colour, 1, Integer::sum);
        }
      }
      colours =
          counts.entrySet().stream()
              .sorted(Map.Entry.<Integer, Integer>comparingByValue().reversed())
              .limit(COLOURS)
              .mapToInt(Map.Entry::getKey)
              .toArray();
      int[] table = new int[COLOURS + 1]; // 0 is transparent
      System.arraycopy(colours, 0, table, 1, colours.length);
      model = new IndexColorModel(8, table.length, table, 0, true, 0, DataBuffer.TYPE_BYTE);
    }

    private static int[] pixels(BufferedImage picture) {
      int width = picture.getWidth();
      return picture.getRGB(0, 0, width, picture.getHeight(), null, 0, width);
    }

    /**
     * Paints a picture in these colours.
     *
     * @param before the previous picture, whose pixels can be left out; null for none
     */
    BufferedImage apply(BufferedImage picture, BufferedImage before) {
      int[] pixels = pixels(picture);
      int[] shown = before == null ? null : pixels(before);
      byte[] indices = new byte[pixels.length];
      for (int p = 0; p < pixels.length; p++) {
        if (shown == null || shown[p] != pixels[p]) {
          indices[p] = (byte) (1 + nearest.computeIfAbsent(pixels[p], this::nearest));
        }
      }
      BufferedImage result =
          new BufferedImage(
              picture.getWidth(), picture.getHeight(), BufferedImage.TYPE_BYTE_INDEXED, model);
      result.getRaster().setDataElements(0, 0, picture.getWidth(), picture.getHeight(), indices);
      return result;
    }

    private int nearest(int colour) {
      return IntStream.range(0, colours.length)
          .boxed()
          .min(Comparator.comparingInt(c -> distance(colours[c], colour)))
          .orElseThrow();
    }

    private static int distance(int one, int other) {
      return IntStream.of(0, 8, 16)
          .map(shift -> (one >> shift & 255) - (other >> shift & 255))
          .map(difference -> difference * difference)
          .sum();
    }
  }
}
