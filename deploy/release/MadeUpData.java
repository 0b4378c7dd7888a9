import java.awt.image.BufferedImage;
import javax.imageio.ImageIO;

/** Makes up a table, and pictures of stripes in three directions. */
void main(String[] arguments) throws IOException {
  Path directory = Path.of(arguments[0]);
  Random random = new Random(1);
  List<String> rows = new ArrayList<>(List.of("dose,smoker,outcome"));
  for (int i = 0; i < 1500; i++) {
    int dose = random.nextInt(100);
    boolean smokes = random.nextBoolean();
    boolean isIll = dose + (smokes ? 30 : 0) + random.nextInt(20) > 75;
    // Equal rows count as one person, and too few people cannot validate.
    rows.add(dose + "." + i % 100 + (smokes ? ",1," : ",0,") + (isIll ? 1 : 0));
  }
  Files.write(directory.resolve("table.csv"), rows);
  for (int i = 0; i < 900; i++) {
    BufferedImage image = new BufferedImage(12, 12, BufferedImage.TYPE_INT_RGB);
    for (int x = 0; x < 12; x++) {
      for (int y = 0; y < 12; y++) {
        int along = List.of(x, y, x + y).get(i % 3);
        image.setRGB(x, y, (along / 2 % 2 * 150 + random.nextInt(100)) * 0x010101);
      }
    }
    Path folder = Files.createDirectories(directory.resolve("stripes/kind-" + i % 3));
    ImageIO.write(image, "png", folder.resolve(i + ".png").toFile());
  }
}
