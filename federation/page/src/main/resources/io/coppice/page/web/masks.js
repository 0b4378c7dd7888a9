// The active weights of masks, loaded when they are first shown. A sparse layer stays a list, so a
// huge network costs only what its active weights cost.

import { request } from './contact.js';

const KEPT_BYTES = 32 << 20;
const RETRY = 2_000;

const kept = new Map();
let bytes = 0;

/** A layer that has a bit for every weight. */
class Bitmap {
  constructor(bytes) {
    this.data = bytes;
  }

  has(weight) {
    return (this.data[weight >> 3] >> (weight & 7)) & 1;
  }

  forEach(visit) {
    for (let weight = 0; weight < 8 * this.data.length; weight++) {
      if (this.has(weight)) visit(weight);
    }
  }
}

/** A layer that lists its active weights in ascending order. */
class Positions {
  /** @param {Uint8Array} runs the number of pruned weights before each active one, in LEB128 */
  constructor(runs) {
    const positions = new Int32Array(runs.length);
    let count = 0;
    let weight = 0;
    let shift = 0;
    for (const byte of runs) {
      weight += (byte & 0x7f) << shift;
      shift = byte & 0x80 ? shift + 7 : 0;
      if (shift === 0) positions[count++] = weight++;
    }
    this.data = positions.slice(0, count);
  }

  has(weight) {
    let low = 0;
    for (let high = this.data.length; low < high; ) {
      const middle = (low + high) >> 1;
      if (this.data[middle] < weight) low = middle + 1;
      else high = middle;
    }
    return low < this.data.length && this.data[low] === weight ? 1 : 0;
  }

  forEach(visit) {
    for (const weight of this.data) visit(weight);
  }
}

/** Reads each layer's length and bytes. The log has runs only where a bitmap is longer. */
function decode(buffer, layers) {
  let next = 0;
  return layers.map(({ weights }) => {
    const length = new DataView(buffer).getUint32(next);
    const encoded = new Uint8Array(buffer.slice(next + 4, next + 4 + length));
    next += 4 + length;
    return length === Math.ceil(weights / 8) ? new Bitmap(encoded) : new Positions(encoded);
  });
}

const bytesOf = (active) => active?.reduce((sum, layer) => sum + layer.data.byteLength, 0) ?? 0;

/**
 * The active weights of each layer; null until they are loaded, undefined if there is no mask.
 *
 * @param {() => void} arrived called when they are loaded
 */
export function activeWeights(run, layers, mask, arrived) {
  if (mask === undefined) return undefined;
  const key = `${run}/${mask.digest}`;
  const found = kept.get(key);
  if (found === undefined) {
    kept.set(key, null);
    load(`api/runs/${run}/masks/${mask.version}?digest=${mask.digest}`, layers, key, arrived);
  }
  return found ?? null;
}

async function load(address, layers, key, arrived) {
  const buffer = await request(address, { as: 'arrayBuffer' });
  if (!buffer) {
    setTimeout(() => kept.delete(key), RETRY); // a later picture asks again: the server may still read the log
    return;
  }
  const active = decode(buffer, layers);
  kept.delete(key);
  kept.set(key, active);
  bytes += bytesOf(active);
  for (const [old, its] of kept) {
    if (bytes <= KEPT_BYTES || old === key) break;
    kept.delete(old);
    bytes -= bytesOf(its);
  }
  arrived();
}
