// Figures that the server computes on request, once a run has ended.

const RETRY = 5_000;

/** Only those of the current run are kept. */
let shown = { path: null };

/** What has arrived so far, or a `fault`. */
export function result(run, name, redraw) {
  const path = `api/runs/${run}/${name}`;
  if (shown.path !== path) load(path, name, redraw);
  return shown;
}

async function load(path, name, redraw) {
  const own = (shown = { path });
  try {
    const response = await fetch(path);
    if (!response.ok) throw new Error(response.statusText);
    Object.assign(own, await response.json());
  } catch {
    own.fault = `The ${name} cannot be loaded; retrying.`;
    setTimeout(() => (own.path = null), RETRY);
  }
  redraw();
}
