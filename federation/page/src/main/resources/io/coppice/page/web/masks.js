// The bits of masks, loaded when they are first shown.

const KEPT_BYTES = 32 << 20;
const RETRY = 2_000;

const kept = new Map();
let bytes = 0;

/**
 * The bits of a mask; null until they are loaded, undefined if there is no mask.
 *
 * @param {() => void} arrived called when they are loaded
 */
export function maskBits(run, mask, arrived) {
  if (mask === undefined) return undefined;
  const key = `${run}/${mask.digest}`;
  const found = kept.get(key);
  if (found === undefined) {
    kept.set(key, null);
    load(`api/runs/${run}/masks/${mask.version}?digest=${mask.digest}`, key, arrived);
  }
  return found ?? null;
}

async function load(address, key, arrived) {
  try {
    const response = await fetch(address);
    if (!response.ok) throw new Error(response.statusText);
    const bits = new Uint8Array(await response.arrayBuffer());
    kept.delete(key);
    kept.set(key, bits);
    bytes += bits.length;
    for (const [old, its] of kept) {
      if (bytes <= KEPT_BYTES || old === key) break;
      kept.delete(old);
      bytes -= its?.length ?? 0;
    }
    arrived();
  } catch {
    setTimeout(() => {
      kept.delete(key);
      arrived(); // the next picture asks again
    }, RETRY);
  }
}
