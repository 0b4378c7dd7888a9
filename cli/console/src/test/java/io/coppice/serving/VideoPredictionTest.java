package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.BasicAuthenticator;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.SimpleFileServer;
import io.coppice.common.model.Weights;
import io.coppice.console.CommandRun;
import io.coppice.console.Coppice;
import io.coppice.console.names.JsonKeys;
import io.coppice.data.DataSpec;
import io.coppice.data.ImageFit;
import io.coppice.data.PixelScaling;
import io.coppice.data.Target;
import io.coppice.data.image.Box;
import io.coppice.data.image.Frame;
import io.coppice.data.image.ImageInput;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.testing.Await;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.ShownOutput;
import io.coppice.testing.Tools;
import java.io.File;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("platform")
class VideoPredictionTest {
  private static final DataSpec COLOURS = DataSpec.ofClasses(List.of("red", "green", "blue"));

  @TempDir private Path directory;
  private final StringWriter changes = new StringWriter();
  private final StringWriter err = new StringWriter();
  private final StringWriter rows = new StringWriter();
  private final StringWriter events = new StringWriter();
  private Map<String, Box> regions = Map.of();
  private boolean followsObjects;
  private Duration silence = Await.LIMIT;
  private HttpServer server;

  private final AtomicInteger requests = new AtomicInteger();

  private volatile boolean isStopped;

  @BeforeAll
  static void needFfmpeg() {
    Tools.need(
        Stream.of(System.getenv("PATH").split(File.pathSeparator))
            .anyMatch(folder -> Files.isExecutable(Path.of(folder, "ffmpeg"))),
        "ffmpeg");
  }

  @AfterEach
  void stop() {
    isStopped = true;
    if (server != null) {
      server.stop(0);
    }
  }

  /** Its outputs are the colours of the first pixel. */
  private static TrainedModel model(DataSpec data) {
    Architecture network = new Architecture("logistic", 3, 8, 8, data.outputs());
    float[] parameters = new float[network.layout().size()];
    for (int c = 0; c < data.outputs(); c++) {
      parameters[c * 192 + c * 64] = 20;
    }
    Loss loss = data.target().isPresent() ? Loss.SQUARED_ERROR : Loss.SOFTMAX_CROSS_ENTROPY;
    return new TrainedModel(
        "any",
        0,
        0,
        network,
        loss,
        data,
        Weights.full(network.layout(), parameters),
        "",
        List.of());
  }

  private Path ffmpeg(String options, String name) throws Exception {
    Process process =
        new ProcessBuilder(("ffmpeg -nostdin -v error " + options + " file:" + name).split(" "))
            .directory(directory.toFile())
            .start();
    String errors = new String(process.getErrorStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(errors).isZero();
    return directory.resolve(name);
  }

  /** A second each of red, blue and black. One red frame is green, and the next one is missing. */
  private Path clip() throws Exception {
    return ffmpeg(
        "-f lavfi -i color=s=8x8:r=10:d=3,format=gbrp,geq=r='255*lt(X,4)*lt(N,10)*not(eq(N,4))'"
            + ":g='255*lt(X,4)*eq(N,4)':b='255*lt(X,4)*between(N,10,19)',select='not(eq(n,5))'"
            + " -c:v png",
        "at12:00.mkv");
  }

  private Void predict(DataSpec data, Object given) throws Exception {
    VideoSource source = VideoSource.of(given.toString(), "Linux");
    try (VideoPrediction video =
        new VideoPrediction(
            Optional.of(new CurrentModel(ModelCard.of(model(data)))),
            source,
            new VideoOptions(
                regions, followsObjects, List.of(), Optional.empty(), Optional.empty()),
            new PredictionMetrics(),
            new PrintWriter(changes),
            new PrintWriter(err))) {
      video.run(rows, false, events, silence, () -> isStopped);
    }
    return null;
  }

  @Test
  void aFileGetsEveryAnswerButOnlyLastingChangesAreShown() throws Exception {
    predict(COLOURS, clip());

    assertThat(changes.toString().lines())
        .containsExactly(
            "0:00:00.000  red  1.00", "0:00:01.300  blue  0.80", "0:00:02.300  (no answer)");
    ShownOutput.in("docs/camera.md", "cardboard")
        .varying("cardboard", "plastic")
        .assertPrinted(changes.toString());
    assertThat(events.toString().lines())
        .hasSize(3)
        .contains(
            "{\"event\":\"changes\",\"class\":\"blue\",\"probability\":0.8000,\"seconds\":1.300,\"model\":\"any@0\"}");
    assertThat(rows.toString().lines())
        .hasSize(30)
        .startsWith("frame,seconds,smoothed,predicted,p_red,p_green,p_blue,warning")
        .contains(
            "5,0.400,red,green,0.0000,1.0000,0.0000,", "6,0.600,red,red,1.0000,0.0000,0.0000,")
        .endsWith("29,2.900,,,,,,empty");
    assertThat(err.toString()).startsWith("Frames: 29 in").contains(" 0 of them skipped.");
  }

  private CommandRun run(DataSpec data, Path video, String... options) throws IOException {
    Path file = directory.resolve("model.onnx");
    OnnxFile.write(model(data), "test", file);
    return CommandRun.of(
        Stream.concat(
                Stream.of("predict", "--model=" + file, "--video=" + video), Stream.of(options))
            .toArray(String[]::new));
  }

  /** A red and a blue square cross a green picture in opposite directions. */
  private Path squares() throws Exception {
    return ffmpeg(
        "-f lavfi -i color=0x008000:s=160x90:r=10:d=3[a];color=red:s=20x20:r=10[b];color=blue:s=20x20:r=10[c];"
            + "[a][b]overlay=x=80*t-30:y=10:shortest=1[d];[d][c]overlay=x=170-80*t:y=60:shortest=1 -c:v png",
        "squares.mkv");
  }

  @Test
  void jsonKeepsItsKeys() throws Exception {
    Path video = squares();
    JsonKeys keys = new JsonKeys();
    for (String mode : List.of("--objects", "--no-objects")) {
      keys.add(mode, run(COLOURS, video, mode, "--region=lawn=0,35,20,55", "--json").out());
    }
    keys.check("json-predict-video");
  }

  @Test
  void objectsAndRegionsGetLinesRowsAndAVideo() throws Exception {
    Path seen = directory.resolve("seen.avi");
    CommandRun run =
        run(
            COLOURS,
            squares(),
            "--objects",
            "--region=lawn=0,35,20,55",
            "--json",
            "--annotate=" + seen,
            "--crops=" + directory.resolve("crops"));

    assertThat(run.err())
        .contains("0:00:00.000  lawn: green", "Objects: 2.")
        .containsPattern("(?s)track (\\d) appears  red .*track \\1 leaves  red")
        .containsPattern("(?s)track (\\d) appears  blue .*track \\1 leaves  blue");
    ShownOutput.in("docs/camera.md", "appears").varying("person").assertPrinted(run.err());
    assertThat(run.out())
        .containsPattern(
            "\\{\"frame\":11,\"seconds\":1.000,\"track\":\\d,\"left\":50,\"top\":10,\"right\":70,\"bottom\":30,\"class\":\"red\",\"probability\":1.0");
    assertThat(run.out().lines()).filteredOn(row -> row.contains("\"lawn\"")).hasSize(30);
    assertThat(directory.resolve("crops").toFile().list())
        .containsOnly("red", "blue", "background");
    try (Ffmpeg video = new Ffmpeg(VideoSource.of(seen.toString(), "Linux"), Ffmpeg.FULL_SIZE)) {
      assertThat(next(video).frame().rgb()[3 * (160 * 26 + 10)] & 0xff)
          .as("the yellow name on green")
          .isGreaterThan(100);
      IntStream.range(0, 28)
          .forEach(_ -> assertThatCode(() -> next(video)).doesNotThrowAnyException());
      assertThat(next(video).millis()).isEqualTo(2900);
    }
  }

  @Test
  void anExcludedAreaHasNoObjects() throws Exception {
    Path video = squares();

    assertThat(run(COLOURS, video, "--objects", "--exclude=0,0,160,40").out())
        .contains("appears  blue")
        .doesNotContain("red");
    assertThat(run(COLOURS, video, "--objects", "--exclude=200,0,300,40").err())
        .contains("must cover a part of the frame of 160 x 90");
    assertThat(run(COLOURS, video, "--exclude=0,0,160,40").err()).contains("needs --objects");
  }

  /**
   * The square is blue until just after it gets its track, then red, and green for most of its way.
   */
  @Test
  void eventsHaveOnlySteadyNames() throws Exception {
    Path video =
        ffmpeg(
            "-f lavfi -i color=gray:s=160x90:r=10:d=6[a];color=s=20x20:r=10,format=gbrp,geq=b='255*lt(N,6)':r='255*between(N,6,17)':g='255*gt(N,17)'[b];"
                + "[a][b]overlay=x='if(t,20*t+4,-30)':y=30:shortest=1 -c:v png",
            "chameleon.mkv");

    assertThat(
            run(COLOURS, video, "--objects")
                .out()
                .lines()
                .map(line -> line.replaceAll("^\\S+  |  \\d.*", "")))
        .containsExactly("track 1 appears  red", "track 1 is now  green", "track 1 leaves  green");
  }

  @Test
  void cropsNeedNoModel() throws Exception {
    CommandRun run =
        CommandRun.of("predict", "--video=" + squares(), "--crops=" + directory.resolve("crops"));

    assertThat(run.out()).contains("track 2 appears  at ");
    assertThat(directory.resolve("crops").toFile().list()).containsOnly("unsorted", "background");
  }

  @Test
  void theClassBackgroundMakesAModelFollowObjects() throws Exception {
    Path video = squares();
    DataSpec crops = DataSpec.ofClasses(List.of("red", "background", "blue"));

    // The corner of each crop shows the green around its object.
    assertThat(run(crops, video).err())
        .contains("Objects: 0.", "2 tracks that the model took for background");
    assertThat(run(crops, video, "--no-objects").err()).contains("each frame: 44 % is cut off");
  }

  @Test
  void wrongRegionsAndEndingsGetOneSentence() throws Exception {
    Path video = clip();
    CommandRun outside = run(COLOURS, video, "--region=gate=0,0,9,8");
    CommandRun ending = run(COLOURS, video, "--annotate=" + directory.resolve("seen.nothing"));

    assertThat(outside.err())
        .contains("--region gate: The region 0,0,9,8 is not inside the frame of 8 x 8");
    assertThat(ending.err()).contains("--annotate: ffmpeg cannot write");
    assertThat(List.of(outside.exitCode(), ending.exitCode())).doesNotContain(0);
    assertThat(directory.toFile().list()).noneMatch(name -> name.contains("seen"));
  }

  @Test
  void aNumberIsShownOncePerSecond() throws Exception {
    predict(DataSpec.ofClasses(List.of()).predicting(new Target(1, 2, "kg")), clip());

    assertThat(changes.toString().lines())
        .startsWith("0:00:00.000  41", "0:00:01.000  33", "0:00:02.000  1");
  }

  /** The video lies on its side, as those of phones do, and its pixels are not square. */
  @ParameterizedTest
  @CsvSource({"CROP, 3", "CROP, 1", "PAD, 3", "STRETCH, 3"})
  void aFrameGivesTheInputOfItsPhoto(ImageFit fit, int channels) throws Exception {
    Path photo = ffmpeg("-f lavfi -i testsrc=s=640x360 -frames:v 1", "photo.png");
    Path clip = ffmpeg("-i photo.png -vf scale=480:360,transpose=cclock -c:v png", "clip.mov");
    byte[] bytes = Files.readAllBytes(clip);
    int matrix = new String(bytes, StandardCharsets.ISO_8859_1).lastIndexOf("tkhd") + 44;
    ByteBuffer.wrap(bytes)
        .position(matrix)
        .asIntBuffer()
        .put(new int[] {0, 1 << 16, 0, -1 << 16, 0});
    Files.write(clip, bytes);
    ImageInput input =
        new ImageInput(new Shape(channels, 48, 64), fit, PixelScaling.none(channels));

    try (Ffmpeg video =
        new Ffmpeg(VideoSource.of(clip.toString(), "Linux"), Ffmpeg.fitting(input))) {
      Frame frame = next(video).frame();
      float[] actual = input.read(frame, frame.box(), false);
      float[] expected = input.read("photo", Files.readAllBytes(photo));
      assertThat(
              IntStream.range(0, actual.length)
                  .mapToDouble(i -> Math.abs(actual[i] - expected[i]))
                  .average()
                  .orElseThrow())
          .isLessThan(1.0 / 255);
    }
  }

  private static Ffmpeg.Timed next(Ffmpeg video) throws InterruptedException {
    Optional<Ffmpeg.Timed> frame = Optional.empty();
    while (frame.isEmpty() && !video.hasEnded()) {
      frame = video.poll();
    }
    return frame.orElseThrow(() -> new AssertionError(video.complaint()));
  }

  private FutureTask<Void> watch(String address) {
    FutureTask<Void> running = new FutureTask<>(() -> predict(COLOURS, address));
    Thread.ofPlatform().daemon().start(running);
    return running;
  }

  /** Serves the directory, and returns its address with an awkward password. */
  private String serve() throws IOException {
    String secret = "secret#/?@: +%";
    server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server
        .createContext("/", SimpleFileServer.createFileHandler(directory))
        .setAuthenticator(
            new BasicAuthenticator("camera") {
              @Override
              public boolean checkCredentials(String user, String password) {
                requests.incrementAndGet();
                return password.equals(secret);
              }
            });
    server.start();
    return "http://admin:" + secret + "@127.0.0.1:" + server.getAddress().getPort() + "/";
  }

  private List<String> changesWithoutTimes() {
    return changes.toString().lines().map(line -> line.replaceFirst("^\\S+  ", "")).toList();
  }

  @Test
  void aPlaylistGivesTheEventsOfItsFileOnce() throws Exception {
    followsObjects = true;
    predict(
        COLOURS,
        ffmpeg(
            "-i "
                + squares().getFileName()
                + " -c:v mpeg2video -q:v 2 -g 10 -hls_time 1 -hls_segment_filename %d.ts",
            "live.m3u8"));
    List<String> expected = new ArrayList<>(changesWithoutTimes());
    assertThat(expected).hasSize(4);
    expected.add("(no signal)");
    changes.getBuffer().setLength(0);

    FutureTask<Void> running = watch(serve() + "live.m3u8");
    Await.until("its end", () -> changes.toString().contains("no signal"), err::toString);
    int once = requests.get();
    Await.until("it was read again", () -> requests.get() > 2 * once, err::toString);
    stop();
    running.get();

    assertThat(changesWithoutTimes()).isEqualTo(expected);
  }

  @Test
  void aCameraMayStartLateAndReturnWithAnotherSize() throws Exception {
    regions = Map.of("gate", new Box(32, 32, 64, 64));
    FutureTask<Void> running = watch(serve() + "live.mkv");
    Await.until("a warning", () -> err.toString().contains("keeps trying"), err::toString);
    for (String colour : List.of("red", "blue")) {
      String picture =
          "color=%s:d=1:s=64x64,drawbox=x=48:y=48:t=fill,scale=%d:-1"
              .formatted(colour, colour.equals("red") ? 64 : 32);
      Files.move(
          ffmpeg("-f lavfi -i " + picture + " -c:v png", "next.mkv"),
          directory.resolve("live.mkv"),
          StandardCopyOption.ATOMIC_MOVE);
      Await.until(colour, () -> changes.toString().contains("gate: " + colour), err::toString);
    }
    stop();
    running.get();

    assertThat(changesWithoutTimes()).startsWith("(no signal)");
    assertThat(err.toString()).contains("404", "Receiving frames").doesNotContain("secret");
  }

  @ParameterizedTest
  @CsvSource({"401", "403"})
  void aCameraThatLaterDeniesAccessIsLeftAlone(int status) throws Exception {
    Files.move(clip(), directory.resolve("live.mkv"));
    FutureTask<Void> running = watch(serve() + "live.mkv");
    Await.until("a frame", () -> changes.toString().contains("red"), err::toString);
    AtomicInteger denials = new AtomicInteger();
    server.createContext(
        "/live.mkv",
        exchange -> {
          denials.incrementAndGet();
          exchange.sendResponseHeaders(status, -1);
          exchange.close();
        });
    Await.until("the pause", () -> err.toString().contains("every 5 minutes"), err::toString);
    int before = denials.get();
    Thread.sleep(Duration.ofSeconds(2));
    stop();
    running.get();

    assertThat(denials).hasValue(before);
  }

  @Test
  void aWrongPasswordIsNotTriedAgain() {
    assertThatThrownBy(() -> predict(COLOURS, serve().replace("#", "") + "live.mkv"))
        .hasMessageContaining("401 Unauthorized")
        .hasMessageNotContaining("secret");
  }

  @ParameterizedTest
  @CsvSource({
    "me:a#b@camera/live, me:a%23b@camera/live",
    "me:a%23b@camera/live, me:a%23b@camera/live",
    "me:12/a@b/%41@camera, me:12%2Fa%40b%2F%2541@camera",
    "me:a?@10.0.0.1/x?by=me@home, me:a%3F@10.0.0.1/x?by=me@home",
    "10.0.0.1:554/x@2, 10.0.0.1:554/x@2"
  })
  void onlyThePasswordIsEncoded(String given, String encoded) {
    assertThat(VideoSource.of("rtsp://" + given, "Linux").input()).isEqualTo("rtsp://" + encoded);
  }

  @Test
  void aStreamThatBreaksOrFallsSilentIsOpenedAgain() throws Exception {
    silence = Duration.ofSeconds(5);
    try (RtspCamera camera = new RtspCamera()) {
      FutureTask<Void> running = watch(camera.address());
      camera.accept();
      camera.send(200, 0);
      camera.hangUp();
      camera.accept();
      camera.hangUp();
      camera.accept();
      camera.send(200, 1);
      camera.accept();
      camera.send(200, 2);
      Await.until("blue", () -> changes.toString().contains("blue"), err::toString);
      stop();
      running.get();
    }

    assertThat(changes.toString().lines().map(line -> line.replaceFirst("^2\\S+  ", "")))
        .containsExactly("red  1.00", "(no signal)", "green  1.00", "(no signal)", "blue  1.00");
    assertThat(err.toString())
        .contains("No signal from the stream (silent for 5 s).")
        .doesNotContain("secret");
    assertThat(
            rows.toString().lines().skip(1).map(row -> Long.valueOf(row.replaceFirst(",.*", ""))))
        .isSorted()
        .doesNotHaveDuplicates();
  }

  @Test
  void badSourcesGetOneSentenceWithoutAPassword() throws Exception {
    assertThatThrownBy(() -> predict(COLOURS, "rtps://admin:secret@camera/live"))
        .hasMessage("--video: No frame can be read from the stream (ffmpeg: Protocol not found).");
    assertThatThrownBy(() -> predict(COLOURS, "admin:secret@camera/live"))
        .hasMessageStartingWith("--video: admin:***@camera/live is not a video file");
    Path text = Files.writeString(directory.resolve("a.mp4"), "hello");
    assertThatThrownBy(() -> predict(COLOURS, text))
        .hasMessageStartingWith(
            "--video: No frame can be read from %s (ffmpeg: Invalid data", text);
  }

  @Test
  void aFileThatIsCutOffGetsAWarning() throws Exception {
    Path clip = clip();
    predict(
        COLOURS,
        Files.write(clip, Arrays.copyOf(Files.readAllBytes(clip), (int) Files.size(clip) / 2)));

    assertThat(err.toString()).startsWith("Warning: Frames of " + clip + " may be missing");
  }

  @ParameterizedTest
  @CsvSource({
    "Linux, camera:1, v4l2, /dev/video1",
    "Linux, /dev/video2, v4l2, /dev/video2",
    "Mac OS X, camera:0, avfoundation, 0:none",
    "Windows 11, camera:USB Camera, dshow, video=USB Camera"
  })
  void eachSystemSpellsCamerasInItsWay(String system, String given, String format, String input) {
    VideoSource source = VideoSource.of(given, system);

    assertThat(source.options()).startsWith("-f", format);
    assertThat(source.input()).isEqualTo(input);
    assertThat(source.isLive()).isTrue();
  }

  private JavaProcess command(String source) throws IOException {
    Path file = directory.resolve("model.onnx");
    OnnxFile.write(model(COLOURS), "test", file);
    return new JavaProcess("predict", Coppice.class, directory)
        .arguments(List.of("predict", "--model", file.toString(), "--json", "--video", source));
  }

  @Test
  void aSignalEndsTheCommandAndItsFfmpeg() throws Exception {
    try (RtspCamera camera = new RtspCamera();
        JavaProcess predict = command(camera.address()).start()) {
      camera.accept();
      camera.send(200, 1);
      predict.awaitLine("\"predicted\":\"green\"");
      List<ProcessHandle> children =
          ProcessHandle.of(predict.pid()).orElseThrow().children().toList();
      predict.terminate();

      assertThat(predict.output())
          .contains("of them skipped.")
          .doesNotContain("No signal", "secret");
      assertThat(children).isNotEmpty().noneMatch(ProcessHandle::isAlive);
    }
  }

  @Test
  void aSignalKeepsTheFilesOfACamera() throws Exception {
    Path frames = directory.resolve("frames.jsonl");
    Path seen = directory.resolve("seen.mp4");
    try (RtspCamera camera = new RtspCamera();
        JavaProcess predict =
            command(camera.address())
                .arguments(List.of("--predictions=" + frames, "--annotate=" + seen))
                .start()) {
      camera.accept();
      camera.send(200, 1);
      Await.until("a frame is answered", () -> frames.toFile().length() > 0, predict::lastWords);
      predict.terminate();
    }
    assertThat(frames).content().contains("green").endsWith("}\n");
    assertThat(ffmpeg("-i " + seen + " -frames:v 1", "first.png")).isNotEmptyFile();
  }

  @Test
  void aSignalKeepsNoPartOfAFile() throws Exception {
    Path video = ffmpeg("-f lavfi -i color=s=8x8:r=1000:d=60 -c:v rawvideo", "long.nut");
    Path outputs = Files.createDirectory(directory.resolve("outputs"));
    Path frames = Files.writeString(outputs.resolve("frames.jsonl"), "earlier");
    try (JavaProcess predict =
        command(video.toString())
            .arguments(
                List.of("--predictions=" + frames, "--annotate=" + outputs.resolve("seen.avi")))
            .start()) {
      Await.until("both are begun", () -> outputs.toFile().list().length == 3, predict::lastWords);
      predict.terminate();
      assertThat(predict.output()).contains("no file is written");
    }
    assertThat(outputs.toFile().list()).containsExactly("frames.jsonl");
    assertThat(frames).hasContent("earlier");
  }

  @Test
  void aMissingFfmpegGetsOneSentence() throws Exception {
    try (JavaProcess predict =
        command("camera:0").environment(Map.of("PATH", directory.toString())).start()) {
      assertThat(predict.awaitExit()).isEqualTo(1);
      assertThat(predict.output()).contains("--video needs ffmpeg").doesNotContain("Exception");
    }
  }
}
