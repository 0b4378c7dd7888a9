// The distributions that a run of federated statistics has found.

import { html, svg, nothing } from './lib/lit/lit-html.js';
import { result } from './result.js';
import { count, percent } from './text.js';

const MAX_WORDS = 8;

export function statisticsView(status, redraw) {
  const { columns, rows, rounding, fault } = status.closedRounds === status.rounds ? result(status.run, 'statistics', redraw) : {};
  return html`
    <main>
      <p class="eyebrow">${status.run} <span class=${`state ${status.state}`}>${status.state}</span></p>
      <h1>${columns ? html`<em>${count(rows, 'row')}</em> in ${count(columns.length, 'column')}` : 'Statistics'}</h1>
      <p class="lead">${rounding ?? fault ?? `The run ${status.doing}.`}</p>
      <ul class="trouble">
        ${Object.entries(status.missing).map(([name, why]) => html`<li><strong>${name}</strong> ${why}</li>`)}
      </ul>
      <div class="distributions">${columns?.map((column) => figure(column, rows))}</div>
      ${columns ? html`<p class="next"><a href=${`#/run/${status.run}/proof`}>Verify this run</a></p>` : nothing}
    </main>
  `;
}

function figure(column, rows) {
  const { name, missing, bars, quartiles } = column;
  return html`
    <figure>
      <figcaption><strong>${name}</strong> ${missing > 0 ? `${percent(missing / rows)} missing` : nothing}</figcaption>
      ${quartiles && bars.length > 0 ? histogram(column) : shares(bars, rows - missing)}
    </figure>
  `;
}

function histogram({ name, bars, quartiles: [lower, median, upper] }) {
  const most = Math.max(...bars.map((bar) => bar.rows));
  return html`
    <p>${count(most, 'row')}</p>
    <svg viewBox=${`0 0 ${bars.length} 1`} preserveAspectRatio="none" role="img" aria-label=${`Histogram of ${name}`}>
      ${bars.map(
        (bar, b) => svg`
          <rect x=${b + 0.06} width="0.88" y=${1 - bar.rows / most} height=${bar.rows / most}>
            <title>${bar.name}: ${count(bar.rows, 'row')}</title>
          </rect>`,
      )}
    </svg>
    <p><span>${bars[0].name}</span><span>${bars.at(-1).name}</span></p>
    <p>quartiles ${lower} · ${median} · ${upper}</p>
  `;
}

function shares(bars, filled) {
  const rest = bars.slice(MAX_WORDS - 1);
  const others = { name: `${rest.length} more`, rows: rest.reduce((sum, bar) => sum + bar.rows, 0) };
  return (rest.length > 1 ? [...bars.slice(0, MAX_WORDS - 1), others] : bars).map(
    ({ name, rows }) => html`
      <p><span>${name}</span><span>${percent(rows / filled)}</span></p>
      <svg class="share" aria-hidden="true"><rect width=${`${(100 * rows) / filled}%`} height="100%"></rect></svg>
    `,
  );
}
