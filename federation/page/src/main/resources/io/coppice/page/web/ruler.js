// The cursor for the whole page: a scale of all rounds, with a notch where the mask changed.

import { html, svg } from './lib/lit/lit-html.js';
import { choose, chosenRound, route } from './route.js';
import { roundName } from './text.js';

const PLAY_MILLIS = 12_000;
const FRAME_MILLIS = 60;

let player;

/** Moves the cursor of the run that is shown. */
let step;

addEventListener('keydown', (event) => {
  const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  const isFree = !event.altKey && !event.ctrlKey && !event.metaKey && !event.target.closest?.('input, .wide');
  if (by && isFree && document.querySelector('.ruler')) step(by);
});

export function ruler(status, moment) {
  const last = status.lastRoundNumber;
  const place = (round) => `${(100 * round) / Math.max(1, last)}%`;
  const pick = (round) => {
    stop();
    const chosen = Math.max(0, Math.min(round, moment.newest));
    choose({ round: chosen === moment.usual ? null : chosen });
  };
  step = (by) => pick((chosenRound(moment.newest + 1).round ?? moment.usual) + by);
  const follow = () => {
    document.querySelector('.ruler input').focus(); // this button is about to go
    pick(moment.usual);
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
      <button class="follow" ?disabled=${!moment.pinned} @click=${follow}>
        ${status.deliveredRound === undefined ? 'Follow the newest' : 'Show the delivered model'}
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
