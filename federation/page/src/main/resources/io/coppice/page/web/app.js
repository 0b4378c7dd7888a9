// Shows the view in the address, and redraws it after every change.

import { render } from './lib/lit/lit-html.js';
import { loadLibrary, painted } from './curves.js';
import { Live } from './live.js';
import { route } from './route.js';
import { runsView } from './runs.js';
import { runView } from './run.js';
import { proofView } from './proof.js';
import { compareView, MAX_RUNS } from './compare.js';

const page = document.getElementById('page');
let live;
let due = false;
let clock;

/** Draws after the browser has painted, so that the first figures do not wait for pictures. */
async function redraw() {
  if (due) return;
  due = true;
  await painted();
  due = false;
  draw();
}

/** The runs that the view shows in detail. */
function wanted() {
  const { path, settings } = route();
  if (path[0] === 'run') return [path[1]];
  return path[0] === 'compare' ? (settings.get('runs') ?? '').split(',').slice(0, MAX_RUNS) : [];
}

function view() {
  const { path } = route();
  if (path[0] === 'compare') return compareView(live);
  if (path[0] === 'run') return path[2] === 'proof' ? proofView(live, redraw) : runView(live, redraw);
  return runsView(live);
}

function navigate() {
  if (!live || live.wanted.join() !== wanted().join()) {
    live?.close();
    live = new Live(wanted(), redraw);
    if (wanted().length > 0) loadLibrary();
    scrollTo(0, 0);
  }
  redraw();
}

function draw() {
  clearTimeout(clock);
  clock = setTimeout(redraw, 1000); // clocks go on without news
  if (live.connected === undefined) return; // the first figures stay until there is news
  document.getElementById('first')?.remove();
  const { path } = route();
  document.title = path[1] ? `${path[1]} · Coppice` : 'Coppice';
  render(view(), page);
}

addEventListener('hashchange', navigate);
addEventListener('chosen', redraw);
navigate();
