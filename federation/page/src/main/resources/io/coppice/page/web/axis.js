// The x axis of curves: rounds, time or bytes.

import { html } from './lib/lit/lit-html.js';
import { choose, route } from './route.js';

const AXES = {
  round: { label: 'round', step: null },
  time: { label: 'seconds', step: (round) => round.seconds },
  estimate: { label: 'seconds by the cost model', step: (round) => round.estimatedSeconds },
  bytes: { label: 'MB sent and received', step: (round) => (round.bytesUp + round.bytesDown) / 1e6 },
};

/** The axis in the address, or else the usual one. */
export function chosenAxis(usual = 'round') {
  const name = route().settings.get('x');
  return AXES[name] ?? AXES[usual];
}

/** The position of every round on an axis. A warm start before them counts, too. */
export function positions(rounds, axis, warmStart) {
  let sum = (warmStart && axis.step?.(warmStart)) ?? 0;
  return rounds.map((round) => (axis.step ? (sum += axis.step(round)) : round.round));
}

/** The two ends of a horizontal axis, below bars. */
export const scale = (from, to) => html`<span class="ends"><span>${from}</span> <span>${to}</span></span>`;

export function axisChoice(chosen) {
  return html`
    <div class="choice" role="group" aria-label="Horizontal axis">
      ${Object.entries(AXES).map(
        ([name, axis]) => html`<button aria-pressed=${axis === chosen} @click=${() => choose({ x: name })}>by ${name}</button>`,
      )}
    </div>
  `;
}
