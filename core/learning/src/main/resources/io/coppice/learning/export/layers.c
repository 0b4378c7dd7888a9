typedef struct { int channels, rows, columns; } cp_shape;
typedef struct { int size, stride, padding, dilation; } cp_axis;
typedef struct { cp_shape in, out; cp_axis rows, columns; } cp_window;
typedef struct { int source, words; float low, high, origin, divisor, offset, missing; } cp_column;

/* Scales numbers and fills missing ones. The number of a word becomes one input per word. */
static void cp_prepare(const float *in, float *y, int count, int plane, const cp_column *column) {
  for (; count--; column++) {
    const float *x = in + column->source * plane;
    for (int i = 0; i < plane; i++) {
      union { float value; unsigned bits; } cell = {x[i]};
      int is_nan = (cell.bits & 0x7fffffffu) > 0x7f800000u; /* -ffast-math would drop x != x */
      if (column->words) {
        int known = !is_nan && x[i] >= 0 && x[i] < (float) column->words;
        for (int word = 0; word <= column->words; word++)
          y[word * plane + i] = (float) (word == (known ? (int) x[i] : column->words));
      } else {
        float value = x[i] < column->low ? column->low : x[i] > column->high ? column->high : x[i];
        y[i] = is_nan ? column->missing : (value - column->origin) / column->divisor - column->offset;
      }
    }
    y += (column->words + 1) * plane;
  }
}

/* Each output reads `depth` channels: all of them, or only its own. */
static void cp_convolve(const float *x, float *y, const cp_window *w, int depth, const cp_weight *k) {
  int area = w->rows.size * w->columns.size, plane = w->in.rows * w->in.columns;
  for (int o = 0; o < w->out.channels; o++, k += depth * area, x += depth < w->in.channels ? plane : 0)
    for (int r = 0; r < w->out.rows; r++)
      for (int c = 0; c < w->out.columns; c++) {
        float sum = 0;
        for (int a = 0; a < w->rows.size; a++) {
          int row = r * w->rows.stride + a * w->rows.dilation - w->rows.padding;
          if (row < 0 || row >= w->in.rows) continue;
          for (int b = 0; b < w->columns.size; b++) {
            int column = c * w->columns.stride + b * w->columns.dilation - w->columns.padding;
            if (column < 0 || column >= w->in.columns) continue;
            for (int n = 0; n < depth; n++)
              sum += k[n * area + a * w->columns.size + b] * x[n * plane + row * w->in.columns + column];
          }
        }
        *y++ = sum;
      }
}

static void cp_linear(const float *x, float *y, int inputs, int outputs, const cp_weight *k) {
  while (outputs--) {
    float sum = 0;
    for (int i = 0; i < inputs; i++) sum += *k++ * x[i];
    *y++ = sum;
  }
}

/* The maximum of each window, or its mean. With `padded`, the padding counts as zeros. */
static void cp_pool(const float *x, float *y, const cp_window *w, int mean, int padded) {
  for (int o = 0; o < w->out.channels; o++, x += w->in.rows * w->in.columns)
    for (int r = 0; r < w->out.rows; r++)
      for (int c = 0; c < w->out.columns; c++) {
        float result = 0;
        int seen = 0;
        for (int a = 0; a < w->rows.size; a++)
          for (int b = 0; b < w->columns.size; b++) {
            int row = r * w->rows.stride + a * w->rows.dilation - w->rows.padding;
            int column = c * w->columns.stride + b * w->columns.dilation - w->columns.padding;
            if (row < 0 || row >= w->in.rows || column < 0 || column >= w->in.columns) continue;
            float value = x[row * w->in.columns + column];
            result = mean ? result + value : seen && result > value ? result : value;
            seen++;
          }
        *y++ = mean ? result / (float) (padded ? w->rows.size * w->columns.size : seen) : result;
      }
}

/* factor * x + shift, by channel. Either may be missing. */
static void cp_scale(float *x, int channels, int plane, const float *factors, const float *shifts) {
  for (int c = 0; c < channels; c++)
    for (int i = 0; i < plane; i++, x++) *x = *x * (factors ? factors[c] : 1) + (shifts ? shifts[c] : 0);
}

/* ReLU and its relatives. */
static void cp_rectify(float *x, int count, float slope, float low, float high) {
  for (; count--; x++) {
    float value = *x < 0 ? slope * *x : *x;
    value = value > high ? high : value;
    *x = value < low ? low : value;
  }
}

static void cp_move(const float *x, float *y, int count, const int *sources) {
  for (int i = 0; i < count; i++) y[i] = sources[i] < 0 ? 0 : x[sources[i]];
}

/* Corrects the logits for class weights, and returns the most probable class. */
static int cp_answer(const float *x, float *y, int count, const float *offsets) {
  int best = 0;
  for (int i = 0; i < count; i++) {
    y[i] = x[i] - (offsets ? offsets[i] : 0);
    if (y[i] > y[best]) best = i;
  }
  return best;
}
