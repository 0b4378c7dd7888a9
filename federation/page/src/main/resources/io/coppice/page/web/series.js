// Runs that continue from each other: where each one began, and where it ended.

import { html, svg, nothing } from './lib/lit/lit-html.js';
import { scale } from './axis.js';
import { judged, scoreText } from './text.js';

const NEWEST_RUNS = 12;
const MIN_SPAN = 0.1; // of the scale; on a smaller one, chance would look like a trend

/** @param runs the oldest first */
export function seriesView(runs) {
  const seriesOf = new Map();
  for (const run of runs) {
    const series = seriesOf.get(run.from) ?? [];
    series.push(run);
    seriesOf.set(run.run, series);
  }
  return [...new Set(seriesOf.values())].filter((series) => series.length > 1).map(section);
}

function section(series) {
  const runs = series.slice(-NEWEST_RUNS);
  const scores = runs.flatMap((run) => [run.firstScore, run.score]).filter((score) => score != null);
  const [low, high] = [Math.min(...scores), Math.max(...scores)];
  const span = Math.max(MIN_SPAN, high - low) / 0.94;
  const from = Math.min(1 - span, (low + high - span) / 2); // no score is above 1
  const x = (score) => `${(100 * (score - from)) / span}%`;
  const name = runs.findLast((run) => run.scoreName)?.scoreName;
  return html`
    <section class="series">
      <header>
        <h2>The series of ${series[0].run}</h2>
        <p class="keys"><span>○ before the run</span><span>● after it</span></p>
      </header>
      <ol>${runs.map((run) => row(run, x))}${scores.length ? html`<li>${scale(judged(name, from), scoreText(name, from + span))}</li>` : nothing}</ol>
    </section>
  `;
}

function row({ run, definedAt, from, firstScore, score, scoreName, state, warning, note }, x) {
  const first = firstScore == null ? '' : `${scoreText(scoreName, firstScore)} → `;
  return html`
    <li class=${warning ? 'worse' : ''}>
      <time>${definedAt.slice(0, 10)}</time>
      <span><a href=${`#/run/${run}`}>${run}</a> <small>${from ? `from ${from}` : ''}${state === 'finished' ? '' : `, ${state}`}</small></span>
      <svg aria-hidden="true">
        ${first && score != null
          ? svg`<line x1=${x(firstScore)} x2=${x(score)} y1="50%" y2="50%"></line><circle class="first" cx=${x(firstScore)} cy="50%" r="6"></circle>`
          : nothing}
        ${score == null ? nothing : svg`<circle cx=${x(score)} cy="50%" r="4"></circle>`}
      </svg>
      <span>${first}${scoreText(scoreName, score)} <small>${scoreName}</small></span>
      ${warning || note ? html`<p>${warning ?? note}</p>` : nothing}
    </li>
  `;
}
