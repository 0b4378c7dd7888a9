// Verifies a run and explains its rounds.

import { html, svg, nothing } from './lib/lit/lit-html.js';
import { scale } from './axis.js';
import { hasContact, request } from './contact.js';
import { choose, chosenRound, route } from './route.js';
import { table } from './table.js';
import { bytes, count, decimals, percent, roundName, sentenceCase } from './text.js';

const POLL = 500;
const METHOD = 'The verification recomputes every aggregate, mask and checkpoint from the signed updates, and compares them bit for bit.';

/** The newest verification and the explained round of the current run. */
let proof = { run: null };

// The server may show another log now.
addEventListener('restarted', () => (proof = proof.running ? proof : { run: null }));

function proofOf(run, redraw) {
  if (proof.run !== run) {
    proof = { run, rounds: 0, result: null, explained: null };
    follow(proof, redraw);
  }
  return proof;
}

/** For the run's page. */
export function failureNotice(run, redraw) {
  const { result } = proofOf(run, redraw);
  if (!result?.violation) return nothing;
  return html`<p class="warning"><strong>${result.verdict}:</strong> ${result.reason} <a href=${`#/run/${run}/proof`}>Details</a></p>`;
}

export function proofView(live, redraw) {
  const id = live.wanted[0];
  const why = live.whyMissing(id);
  if (why) return html`<main><p class="lead">${why}</p></main>`;
  const status = live.statuses.get(id);
  const { result, rounds, running } = proofOf(id, redraw);
  const chosen = chosenRound(status.closedRounds);
  if (chosen.round !== undefined && proof.explained?.round !== chosen.round) explain(proof, chosen.round, redraw);
  const mark = (n) => (n < rounds ? 'holds' : n === rounds && result?.violation ? 'fails' : '');
  return html`
    <main class="proof">
      <p class="eyebrow"><a href=${`#/run/${id}`}>${id}</a></p>
      ${status.warning ? html`<p class="warning"><strong>Warning:</strong> ${status.warning}</p>` : nothing}
      <div role="status">
        <h1 class=${result && !result.holds ? 'failed' : ''}>${verdict(proof)}</h1>
        ${result ? evidence(result, status) : html`<p class="lead">${running ? `${count(rounds, 'round')} verified so far.` : METHOD}</p>`}
      </div>
      <svg class="rings" aria-hidden="true">
        ${Array.from({ length: status.rounds }, (_, n) => {
          const x = `${(100 * n) / status.rounds}%`;
          const width = `${70 / status.rounds}%`;
          return svg`<rect class=${mark(n)} x=${x} width=${width} height="100%"></rect>`;
        })}
      </svg>
      ${scale(roundName(0), roundName(status.rounds - 1))}
      <p class="next">
        <button class="main" aria-disabled=${Boolean(running)} @click=${() => verify(id, redraw)}>${action(proof, status)}</button>
      </p>
      ${result?.holds ? limits(result) : nothing}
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
      ${explanation(status, chosen, proof.explained)}
    </main>
  `;
}

function verdict({ result, running }) {
  if (running) return hasContact() ? 'Verifying' : 'The verification waits for contact.';
  if (!result) return 'Was the run really trained like this?';
  return result.fault ? 'The run could not be verified.' : `${result.verdict}.`;
}

/** What the log has gained since a verification that held; empty if nothing. */
function unchecked(result, status) {
  if (!result?.holds || result.finished) return '';
  const [first, last] = [result.lastRound + 1, status.closedRounds - 1];
  if (first > last) return status.finishedAt ? 'The run’s end has not been checked.' : '';
  return first === last ? `Round ${last} has not been checked.` : `Rounds ${first} to ${last} have not been checked.`;
}

function action({ result, running }, status) {
  if (running) return hasContact() ? 'Verifying …' : 'Waiting …';
  if (!result) return 'Verify now';
  return unchecked(result, status) ? 'Verify the rest, too' : 'Verify again';
}

function evidence(result, status) {
  if (result.fault) return html`<p class="lead">${result.fault}</p>`;
  const where = result.rounds < status.closedRounds ? `The check failed at round ${result.rounds}.` : '';
  const notice = result.holds ? unchecked(result, status) : `${result.reason} ${where}`;
  return html`
    ${notice ? html`<p class="warning">${notice}</p>` : nothing}
    ${result.findings.map((line) => html`<p class="lead">${line}</p>`)}
  `;
}

function limits({ limits: lines, junk, head, finished, lastRound }) {
  return html`
    <ul class="limits">
      ${lines.map((line) => html`<li>${line}</li>`)}
      ${junk.length ? html`<li>Ignored ${count(junk.length, 'junk record')} after the run’s end. The command below names the positions.</li>` : nothing}
      ${head ? html`<li>The verified seal ${finished ? 'of the run' : `after ${roundName(lastRound)}`} is <code>${head}</code>.</li>` : nothing}
    </ul>
  `;
}

/** Starts a verification, unless one is under way. */
export async function verify(run, redraw) {
  if (proof.run === run && proof.running) return;
  proof = { run, rounds: 0, result: null, running: true, explained: null };
  redraw();
  await start(proof, redraw);
}

async function start(its, redraw) {
  const accepted = await request(`api/runs/${its.run}/proof`, { method: 'POST', as: 'text' });
  if (accepted !== null) return follow(its, redraw);
  Object.assign(its, { running: false, result: { fault: 'The server has not begun the verification.' } });
  redraw();
}

/** Polls the newest verification until it ends. */
async function follow(its, redraw) {
  const { asked, rounds = 0, result = null } = (await request(`api/runs/${its.run}/proof`)) ?? {};
  if (asked === false && its.running) return start(its, redraw); // the server has restarted meanwhile
  Object.assign(its, { rounds, result, running: asked && !result });
  redraw();
  if (its.running && its === proof) setTimeout(() => follow(its, redraw), POLL);
}

async function explain(its, round, redraw) {
  const explained = (its.explained = { round });
  Object.assign(explained, (await request(`api/runs/${its.run}/rounds/${round}`)) ?? { isUnknown: true });
  redraw();
}

function explanation(status, { round, unknown }, explained) {
  return html`
    <section>
      <h2>Explain a round</h2>
      <p class="lead">Who contributed to it, and what was pruned after it.</p>
      <p class="next">
        <label>Round
          <input type="number" min="0" max=${status.closedRounds - 1} .value=${route().settings.get('round') ?? ''}
            @change=${(event) => choose({ round: event.target.value || null })} /></label>
      </p>
      ${unknown ? html`<p class="lead">${unknown}</p>` : round === undefined ? nothing : answer(explained)}
    </section>
  `;
}

function answer(explained) {
  if (explained.facts) return facts(explained);
  return html`<p class="lead">${explained.isUnknown ? 'The log cannot explain this round.' : 'Reading the log …'}</p>`;
}

function facts({ round, facts: { closing, contributions, rejections, silent }, decision }) {
  return html`
    <p class="lead">
      ${sentenceCase(roundName(round))} was open for ${decimals(closing.seconds, 2)} s and closed with ${count(contributions.length, 'update')}
      (<code>${closing.record}</code>).${silent.length ? ` Missed the deadline: ${silent.join(', ')}.` : ''}
    </p>
    ${table(
      'Contributions',
      ['agent', 'share', 'training loss', 'trained for', 'sent', 'record'],
      contributions.map((one) => [
        one.agent,
        percent(one.share),
        decimals(one.trainLoss, 3),
        `${decimals(one.trainSeconds, 3)} s`,
        one.payloadBytes === undefined ? '–' : bytes(one.payloadBytes),
        html`<code>${one.record}</code>`,
      ]),
    )}
    <ul class="trouble">
      ${rejections.map((one) => html`<li><strong>${one.agent}</strong> was rejected (<code>${one.record}</code>): ${one.detail}</li>`)}
    </ul>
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
