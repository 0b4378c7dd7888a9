// Shows the view in the address, and redraws it after every change.

import { html, render } from './lib/lit/lit-html.js';
import { contactNotice, hasContact } from './contact.js';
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
let shown;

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
  if (path[0] === 'run') return path.slice(1, 2);
  return path[0] === 'compare' ? (settings.get('runs') ?? '').split(',').filter(Boolean).slice(0, MAX_RUNS) : [];
}

function view() {
  const { path } = route();
  if (path[0] === 'compare') return compareView(live, redraw);
  if (path[0] === 'run' && path[1]) return path[2] === 'proof' ? proofView(live, redraw) : runView(live, redraw);
  return runsView(live);
}

function navigate() {
  if (!live || live.wanted.join() !== wanted().join()) {
    live?.close();
    live = new Live(wanted(), redraw);
    if (wanted().length > 0) loadLibrary();
  }
  const path = route().path.join('/');
  if (shown !== undefined && shown !== path) {
    scrollTo(0, 0);
    page.focus({ preventScroll: true }); // the link that had the focus is about to go
  }
  shown = path;
  redraw();
}

function draw() {
  clearTimeout(clock);
  clock = setTimeout(redraw, 1000); // clocks go on without news
  if (!live.hasNews && hasContact()) return; // the first figures stay until there is news
  document.getElementById('first')?.remove();
  const { path } = route();
  document.title = path[1] ? `${path[1]} · Coppice` : 'Coppice';
  render(html`${contactNotice()}${view()}`, page);
}

addEventListener('hashchange', navigate);
addEventListener('chosen', redraw);
navigate();
