// Compares up to eight runs, also while they train.

import { html, nothing } from './lib/lit/lit-html.js';
import { axisChoice, chosenAxis, positions } from './axis.js';
import { ABOUT_SIZE, result } from './result.js';
import { table } from './table.js';
import { bytes, count, percent, roundName, scoreText, sentenceCase, tick, ticks } from './text.js';
import './curves.js';

export const MAX_RUNS = 8;

export function compareView(live, redraw) {
  const runs = live.wanted
    .map((id, r) => ({ id, status: live.statuses.get(id), run: live.details.get(id), colour: `--series-${r}` }))
    .filter(({ id }) => !live.whyMissing(id));
  const missing = new Set(live.wanted.flatMap((id) => live.whyMissing(id) ?? []));
  const axis = chosenAxis('time');
  return html`
    <main>
      <h1>${count(runs.length, 'run')}, side by side</h1>
      ${[...missing].map((why) => html`<p class="lead">${why}</p>`)}
      ${sizes(runs, redraw)}
      <section>
        <header><h2>Test score and density</h2>${axisChoice(axis)}</header>
        <p class="legend">${runs.map(link)}</p>
        <div class="pair">
          ${curve(runs, axis, sentenceCase(scoreName(runs)), 'score')}
          ${curve(runs, axis, 'Density', 'density')}
        </div>
      </section>
      <section>
        <h2>Progress</h2>
        ${figures(runs)}
      </section>
      <section>
        <h2>Different settings</h2>
        ${settings(runs)}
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

const link = ({ id, colour }) =>
  html`<span><i class="key" .style=${`background: var(${colour})`}></i>&nbsp;<a href=${`#/run/${id}`}>${id}</a></span>`;

/** @param rows each with its name, and a function that gives a run's cell */
const sideBySide = (label, runs, rows) =>
  table(label, ['', ...runs.map(({ id }) => id)], rows.map(([name, of]) => [name, ...runs.map(of)]), (_, r) => link(runs[r]));

function deliveredScore({ status: { state, scoreName: name, score, evaluatedRound, deliveredRound } }) {
  if (state !== 'finished') return 'not finished';
  const other = score != null && evaluatedRound !== deliveredRound ? `, but of ${roundName(evaluatedRound)}` : '';
  return `${scoreText(name, score, 2)}${other}`;
}

function sizes(runs, redraw) {
  const rowsOf = ({ status }) => result(status, 'size', redraw).rows;
  const names = runs.map(rowsOf).find((rows) => rows.length > 0)?.map(({ name }) => name);
  if (!names) return nothing;
  const cell = (row) => (row ? `${row.texts[0]} (${percent(row.pruned / row.unpruned)})` : '–');
  return html`
    <section>
      <h2>The delivered models</h2>
      ${sideBySide('Sizes', runs, [
        [scoreName(runs), deliveredScore],
        ...names.map((name, n) => [name, (run) => cell(rowsOf(run)[n])]),
      ])}
      <p class="noise">In brackets: the share of the given network’s. ${ABOUT_SIZE}</p>
    </section>
  `;
}

function figures(runs) {
  const sum = ({ status, run }, key) => closed(run).reduce((total, round) => total + round[key], status.warmStart?.[key] ?? 0);
  const rows = [
    [scoreName(runs), ({ status }) => scoreText(status.scoreName, status.score, 2)],
    ['tested after', ({ status: { evaluatedRound, deliveredRound } }) =>
      evaluatedRound == null ? '–' : `${roundName(evaluatedRound)}${evaluatedRound === deliveredRound ? ', delivered' : ''}`],
    ['density', ({ status }) => percent(status.evaluatedDensity ?? status.density, 2)],
    ['rounds', ({ status }) => `${status.closedRounds} of ${status.rounds}`],
    ['sent by agents', (run) => bytes(sum(run, 'bytesUp'))],
    ['time', (run) => `${sum(run, 'seconds').toFixed(1)} s`],
    ...(runs.some(({ status }) => status.warmStart)
      ? [['of which the warm start', ({ status }) => `${(status.warmStart?.seconds ?? 0).toFixed(1)} s`]]
      : []),
    ['time by the cost model', (run) => `${sum(run, 'estimatedSeconds').toFixed(1)} s`],
  ];
  return sideBySide('Progress', runs, rows);
}

function settings(runs) {
  const keys = [...new Set(runs.flatMap(({ run }) => Object.keys(run.about.settings)))];
  const different = keys.filter((key) => new Set(runs.map(({ run }) => run.about.settings[key])).size > 1);
  if (different.length === 0) return html`<p>None.</p>`;
  return sideBySide('Settings', runs, different.map((key) => [key, ({ run }) => run.about.settings[key] ?? '–']));
}
