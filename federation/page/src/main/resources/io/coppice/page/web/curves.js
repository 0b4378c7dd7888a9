// Curves over the rounds, drawn by ECharts.

const RETRY = 1_000;

let library;

/** Loads ECharts, and retries if the network fails. Call this early, because it takes long. */
export function loadLibrary() {
  library ??= new Promise((loaded) => {
    const load = () => {
      const script = document.createElement('script');
      script.src = 'lib/echarts/echarts.common.min.js';
      script.onload = () => loaded(globalThis.echarts);
      script.onerror = () => setTimeout(load, RETRY);
      document.head.append(script);
    };
    load();
  });
  return library;
}

/** Waits until the browser has painted. */
export const painted = () => new Promise((done) => requestAnimationFrame(() => setTimeout(done)));

/** Longer curves are thinned out. Every bucket keeps its first, last, lowest and highest point. */
const MAX_POINTS = 2000;

export function thinned(points, most = MAX_POINTS) {
  if (points.length <= most) return points;
  const size = Math.ceil((4 * points.length) / most);
  const kept = [];
  for (let from = 0; from < points.length; from += size) {
    const bucket = points.slice(from, from + size);
    const byHeight = bucket.toSorted((one, other) => one[1] - other[1]);
    const wanted = new Set([bucket[0], byHeight[0], byHeight.at(-1), bucket.at(-1)]);
    kept.push(...bucket.filter((point) => wanted.has(point)));
  }
  return kept;
}

export class Curves extends HTMLElement {
  /**
   * What to draw.
   *
   * series: {name, colour, points}, the colour as the name of a variable; cursor: an x, or null;
   * marks: each x at which the partners changed;
   * format: of values; label: of the x axis; zoom: the first and last x, or null for all.
   */
  set picture(picture) {
    const content = JSON.stringify(picture);
    if (content === this.content) return;
    this.content = content;
    this.shown = picture;
    this.draw();
  }

  async connectedCallback() {
    this.scheme = matchMedia('(prefers-color-scheme: dark)');
    this.redraw = () => this.draw();
    this.scheme.addEventListener('change', this.redraw);
    const echarts = await loadLibrary();
    if (!this.isConnected) return;
    this.chart = echarts.init(this, null, { renderer: 'canvas' });
    this.resize = new ResizeObserver(() => this.chart.resize());
    this.resize.observe(this);
    this.chart.getZr().on('click', (event) => {
      const [x] = this.chart.convertFromPixel({ gridIndex: 0 }, [event.offsetX, event.offsetY]);
      this.dispatchEvent(new CustomEvent('pick', { detail: x }));
    });
    this.chart.on('datazoom', () => {
      const { start, end, startValue, endValue } = this.chart.getOption().dataZoom[0];
      const detail = start === 0 && end === 100 ? null : [startValue, endValue].map(Math.round);
      this.dispatchEvent(new CustomEvent('zoom', { detail }));
    });
    this.draw();
  }

  disconnectedCallback() {
    this.scheme.removeEventListener('change', this.redraw);
    this.resize?.disconnect();
    this.chart?.dispose();
    this.chart = null;
  }

  draw() {
    if (!this.chart || !this.shown) return;
    const { series, cursor, marks = [], format, label, zoom } = this.shown;
    const style = getComputedStyle(this);
    const colour = (name) => style.getPropertyValue(name).trim();
    const room = series.length > 1 && !series[0].hasLegend ? Math.min(180, 0.3 * this.clientWidth) : 84; // for labels
    const text = { color: colour('--soft'), fontFamily: style.fontFamily, fontSize: 12 };
    this.chart.setOption(
      {
        animation: false,
        grid: { left: 50, right: room, top: 12, bottom: 42 },
        xAxis: {
          type: 'value',
          name: label,
          nameLocation: 'middle',
          nameGap: 26,
          nameTextStyle: text,
          min: 0,
          max: 'dataMax',
          axisLabel: { ...text, hideOverlap: true, formatter: (x) => String(Math.round(10 * x) / 10) },
          axisLine: { lineStyle: { color: colour('--line') } },
          axisTick: { show: false },
          splitLine: { show: false },
        },
        yAxis: {
          type: 'value',
          scale: true,
          splitNumber: 4,
          minInterval: 0.01, // the labels have no more digits
          axisLabel: { ...text, formatter: format },
          splitLine: { lineStyle: { color: colour('--line') } },
        },
        dataZoom: [
          {
            type: 'inside',
            zoomOnMouseWheel: 'ctrl',
            moveOnMouseWheel: false,
            rangeMode: ['value', 'value'],
            ...(zoom ? { startValue: zoom[0], endValue: zoom[1] } : { start: 0, end: 100 }),
          },
        ],
        series: series.map((one, s) => ({
          id: one.name,
          type: 'line',
          name: one.name,
          data: thinned(one.points),
          showSymbol: false,
          silent: true,
          lineStyle: { color: colour(one.colour), width: 2, type: s < 4 ? 'solid' : 'dashed' },
          endLabel: {
            show: !one.hasLegend,
            formatter: ({ value }) => (series.length > 1 ? one.name : format(value[1])),
            color: colour(one.colour),
            fontFamily: style.fontFamily,
            fontSize: 13,
            width: room - 10,
            overflow: 'truncate',
          },
          markLine:
            s > 0
              ? undefined
              : {
                  symbol: 'none',
                  label: { show: false },
                  lineStyle: { color: colour('--ink'), type: 'solid', width: 1 },
                  data: [
                    ...marks.map((x) => ({ xAxis: x, lineStyle: { color: colour('--soft'), type: 'dashed' } })),
                    ...(cursor == null ? [] : [{ xAxis: cursor }]),
                  ],
                },
        })),
      },
      { replaceMerge: ['series'] },
    );
  }
}

customElements.define('coppice-curves', Curves);
