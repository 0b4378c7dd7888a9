// A run as a coppice stool, seen from above: the model is the wood, its agents are the shoots.
//
// Every layer is a ring, every unit of a layer a ray, every weight a cell where they cross. Small
// layers get larger cells, or nobody would see them. Where whole units are cut, their rays are gone,
// and the others consist only of the inputs that are left.

const WOOD = 0.7; // of the radius; the rest is for the shoots
const PITH = 0.03;
const SMALL_LAYERS = 0.6; // exponent: 1 would give every weight the same area
const GOLDEN = 2.399963;
const MAX_LABELLED = 20; // with more agents, only those in trouble get a name
const MAX_NAMED = 60;
const PACE_PAUSE = 2_000; // milliseconds between pictures that differ in the agents' pace only

/**
 * What is left of every layer if only whole units were cut: the numbers of its units, and of the inputs
 * that they read. Empty if single weights are pruned.
 */
function remains(layers, mask, before) {
  const remaining = [];
  for (const [l, layer] of layers.entries()) {
    const units = new Uint8Array(layer.shape[0]);
    const inputs = new Uint8Array(layer.weights / units.length);
    let active = 0;
    const count = (weight) => {
      active++;
      units[Math.floor(weight / inputs.length)] = inputs[weight % inputs.length] = 1;
    };
    mask[l].forEach(count);
    if (before !== mask) before[l].forEach((weight) => mask[l].has(weight) || count(weight));
    const numbers = (flags) => [...flags.keys()].filter((n) => flags[n]);
    const left = { units: numbers(units), inputs: numbers(inputs) };
    if (active !== left.units.length * left.inputs.length) return [];
    remaining.push(left);
  }
  return remaining;
}

/** The rings of the layers, from the inside: their radii and the order of their weights. */
function rings(layers, radius, left) {
  const areas = layers.map((layer) => layer.weights ** SMALL_LAYERS);
  const whole = areas.reduce((sum, area) => sum + area, 0);
  let inner = radius * PITH;
  let sum = 0;
  return layers.map((layer, l) => {
    sum += areas[l];
    const outer = radius * Math.sqrt(PITH ** 2 + (1 - PITH ** 2) * (sum / whole));
    const units = layer.shape[0];
    const perUnit = layer.weights / units;
    const inputs = left[l]?.inputs.length ?? perUnit;
    const arc = (Math.PI * (inner + outer)) / units;
    const columns = Math.min(
      inputs,
      Math.max(1, Math.round(Math.sqrt((inputs * arc) / (outer - inner)))),
    );
    const rows = Math.ceil(inputs / columns);
    const ring = { inner, outer, units, inputs, columns, rows, layer: l, perUnit, left: left[l], leftUnits: new Set(left[l]?.units) };
    inner = outer;
    return ring;
  });
}

/** For each pixel of a square, its layer and its weight there; -1 where there is no wood. */
function cells(layers, size, radius, left) {
  const layer = new Uint16Array(size * size);
  const weight = new Int32Array(size * size).fill(-1);
  const all = rings(layers, radius, left);
  const centre = size / 2;
  for (let y = 0; y < size; y++) {
    for (let x = 0; x < size; x++) {
      const dx = x + 0.5 - centre;
      const dy = y + 0.5 - centre;
      const r = Math.sqrt(dx * dx + dy * dy); // hypot takes ten times as long
      const ring = all.find((one) => r < one.outer);
      if (ring === undefined || r < ring.inner || ring.outer - r < 1.5) continue;
      const turn = (Math.atan2(dx, -dy) / (2 * Math.PI) + 1) % 1;
      const unit = Math.floor(turn * ring.units);
      if (ring.left && !ring.leftUnits.has(unit)) continue;
      const row = Math.floor(((r - ring.inner) / (ring.outer - ring.inner)) * ring.rows);
      const inRow = Math.min(ring.columns, ring.inputs - row * ring.columns);
      const column = Math.floor((turn * ring.units - unit) * inRow);
      const input = row * ring.columns + column;
      layer[y * size + x] = ring.layer;
      weight[y * size + x] = unit * ring.perUnit + (ring.left ? ring.left.inputs[input] : input);
    }
  }
  return { layer, weight };
}

export class Stool extends HTMLElement {
  /**
   * What to draw.
   *
   * layers: of the model; mask and before: the active weights of this mask and the one before it;
   * agents: their names; fates: a letter per agent; paces: how long they train. A mask that is not
   * loaded yet is null.
   */
  set picture(picture) {
    this.isComplete = picture.mask !== null && picture.before !== null;
    if (!this.isComplete && this.shown) {
      const { mask, before } = this.shown; // better than nothing until the new ones are there
      picture = { ...picture, mask, before };
    }
    const changed = Object.keys(picture).filter((key) => picture[key] !== this.shown?.[key]);
    if (changed.join() === 'paces') {
      const isSame = picture.paces.join() === this.shown.paces.join();
      if (isSame || performance.now() - this.drawnAt < PACE_PAUSE) return;
    }
    this.shown = picture;
    if (['layers', 'mask', 'before'].some((key) => changed.includes(key))) this.wood = null;
    if (changed.length > 0) this.draw();
  }

  connectedCallback() {
    this.canvas = document.createElement('canvas');
    this.canvas.addEventListener('pointermove', (event) => this.point(event));
    this.append(this.canvas);
    this.resize = new ResizeObserver(() => this.draw());
    this.resize.observe(this);
    this.scheme = matchMedia('(prefers-color-scheme: dark)');
    this.redraw = () => {
      this.wood = null;
      this.draw();
    };
    this.scheme.addEventListener('change', this.redraw);
  }

  disconnectedCallback() {
    this.resize.disconnect();
    this.scheme.removeEventListener('change', this.redraw);
    this.canvas.remove();
  }

  draw() {
    const width = this.clientWidth;
    if (!this.canvas || !width || !this.shown?.layers) return;
    const size = Math.min(1800, Math.round(width * devicePixelRatio));
    if (this.canvas.width !== size) {
      this.canvas.width = size;
      this.canvas.height = size;
      this.wood = null;
    }
    this.drawnAt = performance.now();
    const context = this.canvas.getContext('2d');
    context.clearRect(0, 0, size, size);
    if (this.shown.mask) {
      this.wood ??= this.drawWood(size);
      context.drawImage(this.wood, 0, 0);
    }
    this.drawShoots(context, size);
  }

  /** Names the agent under the pointer. */
  point({ offsetX, offsetY }) {
    const { agents } = this.shown ?? {};
    const centre = this.clientWidth / 2;
    const x = offsetX - centre;
    const y = offsetY - centre;
    const isWood = Math.hypot(x, y) < WOOD * centre;
    const turn = (Math.atan2(x, -y) / (2 * Math.PI) + 1) % 1;
    const agent = agents?.[Math.floor(turn * agents.length)];
    this.canvas.title = isWood || !agent ? '' : agent;
  }

  colour(name) {
    return getComputedStyle(this).getPropertyValue(name).trim();
  }

  drawWood(size) {
    const { layers, mask, before } = this.shown;
    const old = before ?? mask;
    const left = remains(layers, mask, old);
    const form = JSON.stringify([size, left]);
    if (this.layers !== layers || this.form !== form) {
      this.layers = layers;
      this.form = form;
      this.cells = cells(layers, size, (WOOD * size) / 2, left);
    }
    const image = new ImageData(size, size);
    const pixels = new Uint32Array(image.data.buffer);
    // By whether a weight was active, and whether it is.
    const colours = ['--pruned', '--regrown', '--removed', '--wood'].map((name) => {
      const hex = parseInt(this.colour(name).slice(1), 16);
      return 0xff000000 | ((hex & 255) << 16) | (hex & 0xff00) | (hex >> 16);
    });
    for (let p = 0; p < pixels.length; p++) {
      const l = this.cells.layer[p];
      const weight = this.cells.weight[p];
      if (weight >= 0) pixels[p] = colours[2 * old[l].has(weight) + mask[l].has(weight)];
    }
    const wood = new OffscreenCanvas(size, size);
    wood.getContext('2d').putImageData(image, 0, 0);
    return wood;
  }

  drawShoots(context, size) {
    const { agents: names, fates = '', paces } = this.shown;
    const agents = names.length;
    const centre = size / 2;
    const rim = WOOD * centre;
    const isLabelled = agents <= MAX_LABELLED;
    const pixel = size / this.clientWidth;
    const room = centre - rim - (isLabelled ? 16 * pixel : 0);
    const width = Math.min(0.4 * room, (1.5 * Math.PI * rim) / agents);
    const isNamed = agents <= MAX_NAMED;
    const longest = Math.max(...paces);
    for (let a = 0; a < agents; a++) {
      context.save();
      context.translate(centre, centre);
      context.rotate((2 * Math.PI * (a + 0.5)) / agents);
      context.translate(0, -rim - 0.05 * room);
      const fate = fates[a] ?? '-';
      const length = room * (paces[a] ? 0.5 + 0.4 * (paces[a] / longest) : 0.55);
      const bend = agents > 100 ? 0 : 0.22 * width * Math.sin(GOLDEN * a);
      context.save(); // it may clip
      this.drawShoot(context, fate, length, width, bend);
      context.restore();
      if (isLabelled) {
        const isBelow = Math.abs((a + 0.5) / agents - 0.5) < 0.25;
        context.translate(0, -0.92 * room - 9 * pixel);
        context.rotate(isBelow ? Math.PI : 0);
        this.drawName(context, names[a], 'center', Math.min(24, 200 / agents));
      } else if (isNamed && 'xs'.includes(fate)) {
        const isLeft = a / agents >= 0.5;
        context.translate(0, fate === 'x' ? -0.6 * length : -0.3 * room);
        context.rotate(isLeft ? Math.PI / 2 : -Math.PI / 2);
        this.drawName(context, names[a], isLeft ? 'right' : 'left', 12);
      }
      context.restore();
    }
  }

  drawName(context, name, align, most) {
    const size = this.canvas.width / this.clientWidth;
    context.font = `${13 * size}px ${getComputedStyle(this).fontFamily}`;
    context.textAlign = align;
    context.textBaseline = 'middle';
    context.fillStyle = this.colour('--ink');
    context.fillText(name.length > most ? `${name.slice(0, most - 1)}…` : name, 0, 0);
  }

  /** A shoot that grows up from the origin. Shape and colour mean the same. */
  drawShoot(context, fate, length, width, bend) {
    const line = Math.max(1, width / 14);
    context.lineWidth = line;
    if (fate === '-' || fate === 's') {
      const radius = Math.max(line, width / (fate === 's' ? 5 : 12));
      context.beginPath();
      context.arc(0, -radius, radius, 0, 2 * Math.PI);
      context.strokeStyle = context.fillStyle = this.colour(fate === 's' ? '--removed' : '--soft');
      fate === 's' ? context.stroke() : context.fill();
      return;
    }
    if (fate === 'a') width *= 0.6;
    if (fate === 'x') {
      // Cut off halfway.
      context.beginPath();
      context.rect(-width, -0.5 * length, 2 * width, length);
      context.clip();
    }
    const leaf = new Path2D();
    leaf.moveTo(0, 0);
    leaf.bezierCurveTo(-0.75 * width, -0.3 * length, -0.45 * width + bend, -0.75 * length, bend, -length);
    leaf.bezierCurveTo(0.45 * width + bend, -0.75 * length, 0.75 * width, -0.3 * length, 0, 0);
    if (fate === 'a') {
      context.strokeStyle = this.colour('--soft');
      context.stroke(leaf);
      return;
    }
    context.fillStyle = this.colour(fate === 'x' ? '--removed' : '--leaf');
    context.fill(leaf);
    if (width > 12) {
      context.beginPath();
      context.moveTo(0, 0);
      context.quadraticCurveTo(0, -0.5 * length, 0.9 * bend, -0.86 * length);
      context.strokeStyle = this.colour('--ground');
      context.stroke();
    }
  }
}

customElements.define('coppice-stool', Stool);
