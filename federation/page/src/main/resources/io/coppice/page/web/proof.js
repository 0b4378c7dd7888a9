// Verifies a run and explains its rounds.

import { html, svg, nothing } from './lib/lit/lit-html.js';
import { scale } from './axis.js';
import { choose, route } from './route.js';
import { bytes, count, decimals, percent, roundName, sentenceCase } from './text.js';

const POLL = 500;

/** The newest verification and the explained round of the current run. */
let proof = { run: null };

export function proofView(live, redraw) {
  const id = live.wanted[0];
  const status = live.statuses.get(id);
  const about = live.details.get(id).about;
  if (!status || !about) return html`<main><p class="lead">Reading the log …</p></main>`;
  if (proof.run !== id) {
    proof = { run: id, rounds: 0, result: null, explained: null };
    follow(proof, redraw);
  }
  const round = route().settings.get('round');
  if (round !== null && proof.explained?.round !== Number(round)) explain(proof, Number(round), redraw);
  return html`
    <main class="proof">
      <p class="eyebrow"><a href=${`#/run/${id}`}>${id}</a></p>
      ${status.warning ? html`<p class="warning"><strong>Warning:</strong> ${status.warning}</p>` : nothing}
      <h1>${verdict(proof)}</h1>
      <p class="lead">${evidence(proof)}</p>
      <svg class="rings" aria-hidden="true">
        ${Array.from({ length: status.rounds }, (_, n) => {
          const x = `${(100 * n) / status.rounds}%`;
          const width = `${70 / status.rounds}%`;
          return svg`<rect class=${n < proof.rounds ? 'holds' : ''} x=${x} width=${width} height="100%"></rect>`;
        })}
      </svg>
      ${scale(roundName(0), roundName(status.rounds - 1))}
      <p class="next">
        <button class="main" ?disabled=${proof.running} @click=${() => start(proof, redraw)}>
          ${proof.running ? 'Verifying …' : proof.result ? 'Verify again' : 'Verify now'}
        </button>
      </p>
      <section>
        <h2>Do not take this page’s word for it</h2>
        <p class="lead">
          Each partner runs the same check on its own machine. NAME is the directory that
          <code>coppice join</code> has made there.
        </p>
        <pre>coppice audit verify ${id} --command-config NAME/relay.properties</pre>
        <p class="lead">
          The command prints the seal, a hash of the whole run. Partners compare their seals with
          each other, for example by phone, to be sure that all have seen the same run.
        </p>
        <p class="lead">
          A demo has no partners: stop it and this page, and use <code>--dir DIR</code> instead of
          <code>--command-config</code>. On your own Kafka, use <code>--bootstrap</code> and
          <code>--registry</code>.
        </p>
        ${status.seal
          ? html`<p class="lead">On this page, the seal
              ${status.finishedAt ? 'of the run' : `after ${roundName(status.closedRounds - 1)}`} is
              <code>${status.seal}</code>.</p>`
          : nothing}
      </section>
      ${explanation(status, round, proof.explained)}
    </main>
  `;
}

function verdict({ result, running }) {
  if (running) return 'Verifying';
  if (!result) return 'Was the run really trained like this?';
  if (result.fault) return 'The run could not be verified.';
  return result.holds ? 'The run is verified.' : 'The run is not verified.';
}

function evidence({ result, rounds, running }) {
  if (running) return `${count(rounds, 'round')} verified so far.`;
  if (!result) {
    return 'The verification recomputes every aggregate, mask and checkpoint from the signed updates, and compares them bit for bit.';
  }
  if (result.fault) return result.fault;
  if (result.violation) {
    const { topic, partition, offset, field, what } = result.violation;
    return html`After ${count(result.rounds, 'verified round')}:
      <code>${topic}-${partition}${offset === undefined ? '' : `@${offset}`}${field ? `, field ${field}` : ''}</code>: ${what}`;
  }
  return html`${count(result.rounds, 'round')}, ${count(result.updates, 'update')}, ${count(result.masks, 'mask')}:
    recomputed from ${bytes(result.updateBytes)} of updates, bit for bit.
    ${result.head ? html`The seal is <code>${result.head.slice(0, 16)}</code>.` : nothing}
    ${result.junk.length ? `Ignored ${count(result.junk.length, 'junk record')} after the run’s end. The command below names the positions.` : nothing}`;
}

async function start(its, redraw) {
  Object.assign(its, { rounds: 0, result: null, running: true });
  redraw();
  await fetch(`api/runs/${its.run}/proof`, { method: 'POST' });
  follow(its, redraw);
}

/** Polls the newest verification until it ends. */
async function follow(its, redraw) {
  try {
    const response = await fetch(`api/runs/${its.run}/proof`);
    const news = await response.json();
    its.rounds = news.rounds ?? 0;
    its.result = news.result ?? null;
    its.running = news.asked && !news.result;
  } catch {
    its.running = true; // no connection; the next try may find one
  }
  redraw();
  if (its.running && its === proof) setTimeout(() => follow(its, redraw), POLL);
}

async function explain(its, round, redraw) {
  its.explained = { round };
  const response = await fetch(`api/runs/${its.run}/rounds/${round}`);
  its.explained = response.ok ? await response.json() : { round, isUnknown: true };
  redraw();
}

function explanation(status, round, explained) {
  return html`
    <section>
      <h2>Explain a round</h2>
      <p class="lead">Who contributed to it, and what was pruned after it.</p>
      <p class="next">
        <label>Round
          <input type="number" min="0" max=${status.closedRounds - 1} .value=${round ?? ''}
            @change=${(event) => choose({ round: event.target.value || null })} /></label>
      </p>
      ${explained ? answer(explained) : nothing}
    </section>
  `;
}

function answer(explained) {
  if (explained.facts) return facts(explained);
  return html`<p class="lead">${explained.isUnknown ? 'This round has not finished.' : 'Reading the log …'}</p>`;
}

function facts({ round, facts: { closing, contributions, rejections, silent }, decision }) {
  return html`
    <p class="lead">
      ${sentenceCase(roundName(round))} was open for ${decimals(closing.seconds, 2)} s and closed with ${count(contributions.length, 'update')}
      (<code>${closing.record}</code>).${silent.length ? ` Missed the deadline: ${silent.join(', ')}.` : ''}
    </p>
    <div class="wide">
      <table>
        <thead><tr><th>agent</th><th>share</th><th>training loss</th><th>trained for</th><th>sent</th><th>record</th></tr></thead>
        <tbody>
          ${contributions.map(
            (one) => html`<tr><th>${one.agent}</th><td>${percent(one.share)}</td><td>${decimals(one.trainLoss, 3)}</td>
              <td>${decimals(one.trainSeconds, 3)} s</td><td>${one.payloadBytes === undefined ? '–' : bytes(one.payloadBytes)}</td><td><code>${one.record}</code></td></tr>`,
          )}
          ${rejections.map(
            (one) => html`<tr class="rejected"><th>${one.agent}</th><td colspan="4">rejected: ${one.detail}</td><td><code>${one.record}</code></td></tr>`,
          )}
        </tbody>
      </table>
    </div>
    ${decision ? decided(decision) : html`<p class="lead">The mask did not change after it.</p>`}
  `;
}

function decided(decision) {
  return html`
    <p class="lead">
      Then mask ${decision.version} changed the density from ${percent(decision.densityBefore)} to
      ${percent(decision.densityAfter)}.
    </p>
  `;
}
