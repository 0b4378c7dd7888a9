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

/* Adds `weight` times every `step`-th x to y. */
static void cp_add(const float *x, float *y, int count, int step, float weight) {
  for (; step == 1 && count >= 4; count -= 4, x += 4, y += 4)
    y[0] += weight * x[0], y[1] += weight * x[1], y[2] += weight * x[2], y[3] += weight * x[3];
  for (int i = 0; i < count; i++) y[i] += weight * x[i * step];
}

/* Finds the outputs for which a tap of the kernel lies inside the input: from *first to before *end.
 * Returns the input that the first one reads. */
static int cp_span(const cp_axis *axis, int tap, int inputs, int outputs, int *first, int *end) {
  int shift = tap * axis->dilation - axis->padding;
  for (*first = 0; *first * axis->stride + shift < 0;) ++*first;
  for (*end = outputs; (*end - 1) * axis->stride + shift >= inputs;) --*end;
  return *first * axis->stride + shift;
}

/* Each output reads `depth` channels: all of them, or those of its group.
 * With `bits`, k has only the weights whose bit is set.
 * A weight is applied at all places at once, so a pruned one costs a single test. */
static void cp_convolve(const float *x, float *y, const cp_window *w, int depth, const cp_weight *k, const unsigned char *bits) {
  int width = w->in.columns, plane = w->in.rows * width, size = w->out.rows * w->out.columns;
  int group = w->out.channels / (w->in.channels / depth);
  unsigned at = 0;
  for (int o = 0; o < w->out.channels; o++, y += size, x += o % group ? 0 : depth * plane) {
    for (int i = 0; i < size; i++) y[i] = 0;
    for (int n = 0; n < depth; n++)
      for (int a = 0; a < w->rows.size; a++)
        for (int b = 0; b < w->columns.size; b++, at++) {
          float weight = !bits || (bits[at / 8] >> at % 8 & 1) ? *k++ : 0;
          if (weight == 0) continue;
          int top, bottom, left, right;
          int row = cp_span(&w->rows, a, w->in.rows, w->out.rows, &top, &bottom);
          int column = cp_span(&w->columns, b, width, w->out.columns, &left, &right);
          /* Whole rows without gaps count as one long row. */
          int whole = right - left == width && width == w->out.columns && w->rows.stride * w->columns.stride == 1;
          for (int rows = whole ? bottom - top : 1; top < bottom && left < right; top += rows, row += w->rows.stride)
            cp_add(x + n * plane + row * width + column, y + top * w->out.columns + left,
                   rows * (right - left), w->columns.stride, weight);
        }
  }
}

/* With `bits`, k has only the weights whose bit is set. */
static void cp_linear(const float *x, float *y, int inputs, int outputs, const cp_weight *k, const unsigned char *bits) {
  unsigned unread = 1; /* the rest of a byte, below a 1 that marks its end */
  while (outputs--) {
    float sum = 0;
    if (!bits)
      for (int i = 0; i < inputs; i++) sum += *k++ * x[i];
    else
      for (int i = 0; i < inputs; i++, unread >>= 1) {
        if (unread == 1) unread = 256u | *bits++;
        if (unread & 1) sum += *k++ * x[i];
      }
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

/* Rearranges values, or copies them if there are no sources. */
static void cp_move(const float *x, float *y, int count, const int *sources) {
  for (int i = 0; i < count; i++) y[i] = !sources ? x[i] : sources[i] < 0 ? 0 : x[sources[i]];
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
