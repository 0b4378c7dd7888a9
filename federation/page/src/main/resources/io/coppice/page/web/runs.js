// All runs of the log.

import { html, svg, nothing } from './lib/lit/lit-html.js';
import { repeat } from './lib/lit/directives/repeat.js';
import { MAX_RUNS } from './compare.js';
import { choose, route } from './route.js';
import { isStarting, standsStill, waitingText } from './run.js';
import { seriesView } from './series.js';
import { ago, clock, count, roughly, roundName, scoreText } from './text.js';

const RINGS = 5;

export function runsView(live) {
  const runs = [...live.statuses.values()].sort((a, b) => b.definedAt.localeCompare(a.definedAt));
  const calls = runs.flatMap((run) => needs(run, live.now()).map((text) => ({ run, text })));
  const chosen = (route().settings.get('runs') ?? '').split(',').filter((id) => live.statuses.has(id));
  return html`
    <main>
      <h1>${title(runs, live)}</h1>
      ${live.fault ? html`<p class="lead">${live.fault}</p>` : nothing}
      ${[...live.refused.values()].map((why) => html`<p class="warning">${why}</p>`)}
      ${calls.length === 0
        ? nothing
        : html`<ul class="trouble">
            ${calls.map(({ run, text }) => html`<li><a href=${`#/run/${run.run}`}>${run.run}</a> ${text}</li>`)}
          </ul>`}
      ${seriesView(runs.toReversed())}
      <ul class="runs">
        ${repeat(runs, (run) => run.run, (run) => row(run, live.now(), chosen))}
      </ul>
      ${chosen.length < 2
        ? nothing
        : html`<p class="next"><a href=${`#/compare?runs=${chosen.join(',')}`}>Compare ${count(chosen.length, 'run')}</a></p>`}
    </main>
  `;
}

function title(runs, live) {
  if (!live.hasNews) return 'Runs';
  if (live.fault) return 'The log cannot be read';
  if (live.read < 1) return `Reading the log, ${Math.floor(100 * live.read)}\u00a0%`;
  if (runs.length === 0 && live.refused.size === 0) return 'No run yet';
  const active = runs.filter((run) => run.state === 'running').length;
  return active === 0 ? count(runs.length, 'run') : `${count(active, 'run')} in training`;
}

/** Problems that need attention. */
function needs(run, now) {
  if (!['running', 'waiting'].includes(run.state) || isStarting(run, now)) return [];
  const found = Object.entries(run.missing).map(([name, why]) => `${name} ${why}`);
  const { open } = run;
  if (open && now > open.deadlineAt) {
    const late = clock((now - open.deadlineAt) / 1000);
    const updates = open.unblinding ? '' : ` with ${open.reported} of ${open.asked} updates`;
    found.push(`is ${late} past a deadline${updates}. ${waitingText(open, now)}`);
  } else if (standsStill(run, now)) {
    found.push(`stands still. ${open?.missing.length ? waitingText(open, now) : ''}`);
  }
  if (run.warning) found.push(run.warning);
  return found;
}

function row(run, now, chosen) {
  const isChosen = chosen.includes(run.run);
  const others = chosen.filter((id) => id !== run.run);
  const density = run.evaluatedDensity ?? run.density;
  const isOlder = run.evaluatedRound < run.closedRounds - 1;
  const delivered = run.evaluatedRound === run.deliveredRound ? 'delivered: ' : '';
  const scored = isOlder ? html`<br /><small>${delivered}${roundName(run.evaluatedRound)}</small>` : nothing;
  return html`
    <li>
      <input
        type="checkbox"
        aria-label=${`Compare ${run.run}`}
        .checked=${isChosen}
        ?disabled=${!isChosen && chosen.length === MAX_RUNS}
        @change=${() => choose({ runs: (isChosen ? others : [...others, run.run]).join(',') || null })}
      />
      <a href=${`#/run/${run.run}`}>
        ${slice(density ?? 1)}
        <strong>${run.run}</strong>
        <span class=${`state ${run.warning ? 'stopped' : run.state}`}>${run.warning && run.finishedAt ? 'warning' : run.state}</span>
        <span>${run.closedRounds} of ${count(run.rounds, 'round')}</span>
        <span class="figure">${run.score == null ? nothing : html`${scoreText(run.scoreName, run.score)} <small>${run.scoreName}</small>`}
          ${scored}
        </span>
        ${curve(run.curve)}
        <span>${density == null ? nothing : `${roughly(density)} density`}</span>
        <span>${count(run.agents, 'agent')}</span>
        <time>${ago(now - Date.parse(run.definedAt))}</time>
      </a>
    </li>
  `;
}

/** The density of the model, as a part of every ring. */
function slice(density) {
  return html`
    <svg class="slice" viewBox="-20 -20 40 40" aria-hidden="true">
      ${Array.from({ length: RINGS }, (_, ring) => {
        const radius = 4 + 3.4 * ring;
        const length = 2 * Math.PI * radius;
        return svg`
          <circle class="rest" r=${radius}></circle>
          <circle class="grown" r=${radius} stroke-dasharray=${`${density * length} ${length}`}></circle>`;
      })}
    </svg>
  `;
}

function curve(points) {
  const step = 100 / Math.max(1, points.length - 1);
  const line = points.map((share, i) => `${(i * step).toFixed(1)},${(24 - 23 * share).toFixed(1)}`);
  return html`
    <svg class="spark" viewBox="0 0 100 24" preserveAspectRatio="none" aria-hidden="true">
      <polyline points=${line.join(' ')}></polyline>
    </svg>
  `;
}
