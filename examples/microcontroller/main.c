/* Asks digits.c, from 'coppice model export', which digit an image shows. See docs/model-files.md. */
int digits_predict(const float input[784], float output[10]);
extern const char *const digits_classes[];
int puts(const char *line);

static const char image[] =
    "                            "
    "                            "
    "                            "
    "                            "
    "                            "
    "                            "
    "                            "
    "      +##############+      "
    "      ################+     "
    "       ++++++++++++###      "
    "                  +##+      "
    "                  +##+      "
    "                 +##+       "
    "                 +##+       "
    "                +##+        "
    "                +##+        "
    "               +##+         "
    "               +##+         "
    "              +##+          "
    "              +##+          "
    "             +##+           "
    "             +##+           "
    "            +##+            "
    "            +##+            "
    "           +##+             "
    "                            "
    "                            "
    "                            ";

int main(void) {
  static float pixels[28 * 28], logits[10];
  for (int i = 0; i < 28 * 28; i++) pixels[i] = image[i] == '#' ? 1 : image[i] == '+' ? 0.5f : 0;
  puts(digits_classes[digits_predict(pixels, logits)]);
  return 0;
}
