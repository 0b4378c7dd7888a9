// Compares up to eight runs, also while they train.

import { html } from './lib/lit/lit-html.js';
import { axisChoice, chosenAxis, positions } from './axis.js';
import { bytes, count, percent, roundName, scoreText, sentenceCase, tick, ticks } from './text.js';
import './curves.js';

export const MAX_RUNS = 8;

export function compareView(live) {
  const runs = live.wanted
    .map((id, r) => ({ id, status: live.statuses.get(id), run: live.details.get(id), colour: `--series-${r}` }))
    .filter(({ status, run }) => status && run.about);
  const axis = chosenAxis('time');
  return html`
    <main>
      <h1>${count(runs.length, 'run')}, side by side</h1>
      <section>
        <header><h2>Test score and density</h2>${axisChoice(axis)}</header>
        <p>${runs.map(({ id, colour }) => html`<i class="key" .style=${`background: var(${colour})`}></i>&nbsp;${id}&emsp; `)}</p>
        <div class="pair">
          ${curve(runs, axis, sentenceCase(scoreName(runs)), 'score')}
          ${curve(runs, axis, 'Density', 'density')}
        </div>
      </section>
      <section>
        <h2>Progress</h2>
        <div class="wide">${figures(runs)}</div>
      </section>
      <section>
        <h2>Different settings</h2>
        <div class="wide">${settings(runs)}</div>
      </section>
    </main>
  `;
}

/** What all runs are judged by. */
function scoreName(runs) {
  const names = new Set(runs.flatMap(({ status }) => status.scoreName ?? []));
  return names.size > 1 ? 'score' : ([...names][0] ?? 'accuracy');
}

function closed(run) {
  return [...run.rounds.values()]
    .filter((round) => round.contributors !== undefined)
    .sort((one, other) => one.round - other.round);
}

function curve(runs, axis, name, key) {
  const series = runs.map(({ id, status, run, colour }) => {
    const rounds = closed(run);
    const xs = positions(rounds, axis, status.warmStart);
    const points = rounds.flatMap((round, i) => (round[key] == null ? [] : [[xs[i], round[key]]]));
    return { name: id, colour, points, hasLegend: true };
  });
  return html`
    <figure>
      <figcaption>${name}</figcaption>
      <coppice-curves role="img" aria-label=${name} .picture=${{ series, format: key === 'score' ? ticks(scoreName(runs)) : tick, label: axis.label }}></coppice-curves>
    </figure>
  `;
}

const heads = (runs) =>
  html`<thead><tr><td></td>${runs.map(({ id, colour }) => html`<th><i class="key" .style=${`background: var(${colour})`}></i> <a href=${`#/run/${id}`}>${id}</a></th>`)}</tr></thead>`;

function figures(runs) {
  const sum = ({ status, run }, key) => closed(run).reduce((total, round) => total + round[key], status.warmStart?.[key] ?? 0);
  const rows = [
    [scoreName(runs), ({ status }) => scoreText(status.scoreName, status.score, 2)],
    ['tested after', ({ status: { evaluatedRound } }) =>
      evaluatedRound == null ? '–' : roundName(evaluatedRound)],
    ['density', ({ status }) => percent(status.evaluatedDensity ?? status.density, 2)],
    ['rounds', ({ status }) => `${status.closedRounds} of ${status.rounds}`],
    ['sent by agents', (run) => bytes(sum(run, 'bytesUp'))],
    ['time', (run) => `${sum(run, 'seconds').toFixed(1)} s`],
    ...(runs.some(({ status }) => status.warmStart)
      ? [['of which the warm start', ({ status }) => `${(status.warmStart?.seconds ?? 0).toFixed(1)} s`]]
      : []),
    ['time by the cost model', (run) => `${sum(run, 'estimatedSeconds').toFixed(1)} s`],
  ];
  return html`<table>${heads(runs)}
    <tbody>${rows.map(([name, of]) => html`<tr><th>${name}</th>${runs.map((run) => html`<td>${of(run)}</td>`)}</tr>`)}</tbody></table>`;
}

function settings(runs) {
  const keys = [...new Set(runs.flatMap(({ run }) => Object.keys(run.about.settings)))];
  const different = keys.filter((key) => new Set(runs.map(({ run }) => run.about.settings[key])).size > 1);
  if (different.length === 0) return html`<p>None.</p>`;
  return html`<table>${heads(runs)}
    <tbody>${different.map((key) => html`<tr><th>${key}</th>${runs.map(({ run }) => html`<td>${run.about.settings[key] ?? '–'}</td>`)}</tr>`)}</tbody></table>`;
}
