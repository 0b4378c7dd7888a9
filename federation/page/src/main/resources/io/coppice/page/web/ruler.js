// The cursor for the whole page: a scale of all rounds, with a notch where the mask changed.

import { html, svg } from './lib/lit/lit-html.js';
import { choose, route } from './route.js';
import { roundName } from './text.js';

const PLAY_MILLIS = 12_000;
const FRAME_MILLIS = 60;

let player;

export function ruler(status, moment) {
  const last = status.lastRoundNumber;
  const place = (round) => `${(100 * round) / Math.max(1, last)}%`;
  const pick = (round) => {
    stop();
    choose({ round: round >= moment.newest ? null : round });
  };
  return html`
    <footer class="ruler">
      <button class="play" aria-label=${player ? 'Pause' : 'Play'} @click=${() => (player ? stop() : play(moment))}>
        ${player ? '❚❚' : '▶'}
      </button>
      <div class="scale">
        <svg aria-hidden="true">
          <rect class="rest" width="100%" height="3" y="14" rx="1.5"></rect>
          <rect class="done" width=${place(moment.newest)} height="3" y="14" rx="1.5"></rect>
          ${moment.masks.map((mask) => {
            const x = place(Math.max(0, mask.effectiveRound - 1));
            return svg`<line x1=${x} x2=${x} y1="3" y2="10"></line>`;
          })}
        </svg>
        <input
          type="range"
          aria-label="Round"
          min="0"
          max=${last}
          .value=${String(moment.number)}
          aria-valuetext=${roundName(moment.number)}
          @input=${(event) => pick(Number(event.target.value))}
        />
      </div>
      <output>${roundName(moment.number)}</output>
      <button class="follow" ?disabled=${!moment.pinned} @click=${() => pick(Infinity)}>
        Follow the newest
      </button>
    </footer>
  `;
}

/** Plays the rounds from the chosen or first one to the newest. */
function play({ number, newest, pinned }) {
  const from = pinned ? number : 0;
  const steps = PLAY_MILLIS / FRAME_MILLIS;
  const start = performance.now();
  const view = route().path.join();
  player = setInterval(() => {
    const round = Math.round(from + (newest * (performance.now() - start)) / FRAME_MILLIS / steps);
    if (round >= newest || route().path.join() !== view) {
      stop();
      choose({ round: null });
    } else {
      choose({ round });
    }
  }, FRAME_MILLIS);
}

function stop() {
  clearInterval(player);
  player = undefined;
}
