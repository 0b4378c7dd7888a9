// Figures that the server computes on request, once a run has ended.

import { request } from './contact.js';

const results = new Map();
addEventListener('restarted', () => results.clear()); // it may show another log now

/** The rows of a table, with their title and note. No rows until they arrive, or if the run has none. */
export function result(status, name, redraw) {
  const path = `api/runs/${status.run}/${name}`;
  if (status.state === 'finished' && !results.has(path)) {
    results.set(path, null);
    request(path).then((figures) => {
      results.set(path, figures);
      redraw();
    });
  }
  return results.get(path) ?? { rows: [] };
}

export const ABOUT_SIZE =
  'The given network is the one before any narrowing, cutting or pruning. ' +
  'ONNX runtimes multiply pruned weights, too, so only a network with fewer neurons or channels is quicker there.';
