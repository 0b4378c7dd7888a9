// One run, live: the model while it is pruned, and everything else at the same round.

import { html, svg, nothing } from './lib/lit/lit-html.js';
import { repeat } from './lib/lit/directives/repeat.js';
import { axisChoice, chosenAxis, positions, scale } from './axis.js';
import { hasContact } from './contact.js';
import { choose, chosenRound, route } from './route.js';
import { activeWeights } from './masks.js';
import { failureNotice, verify } from './proof.js';
import { ABOUT_SIZE, result } from './result.js';
import { ruler } from './ruler.js';
import { table } from './table.js';
import { bytes, clock, count, decimals, judged, percent, roughly, roundName, scoreText, sentenceCase, ticks, time } from './text.js';
import './stool.js';
import './curves.js';

const TIMELINE_ROUNDS = 8;
const LONG_ROUND = 2_000; // shorter rounds are shown when they are closed
const PACE_ROUNDS = 10;
const SMALL_NETWORK = 1_000_000;
const MAX_CHANGES = 10;

export function runView(live, redraw) {
  const id = live.wanted[0];
  const status = live.statuses.get(id);
  const run = live.details.get(id);
  const why = live.whyMissing(id);
  if (why) return html`<main><p class="lead">${why}</p></main>`;
  const moment = momentOf(live, status, run);
  return html`
    <main class="run">
      ${hero(live, status, run, moment, redraw)}
      ${moment.hasBegun && trains(status) ? html`${curves(status, moment)} ${prunes(status) ? layers(run, moment) : nothing}` : nothing}
      ${trains(status) ? size(result(status, 'size', redraw)) : nothing}
      ${status.density < 1 ? savings(result(status, 'savings', redraw)) : nothing}
      ${people(run, moment)} ${versions(status)}
      ${moment.hasBegun ? timeline(moment) : nothing}
      ${run.ledger.length > 0 ? ledger(run) : nothing}
    </main>
    ${moment.hasBegun ? ruler(status, moment) : nothing}
  `;
}

/** The round that the whole page shows. */
function momentOf(live, status, run) {
  const numbers = [...run.rounds.keys()].sort((a, b) => a - b);
  const closed = numbers.filter((n) => run.rounds.get(n).contributors !== undefined);
  const newest = closed.at(-1) ?? 0;
  const chosen = chosenRound(status.closedRounds);
  const pinned = chosen.round !== undefined;
  const usual = Math.max(0, status.deliveredRound ?? newest);
  const number = chosen.round ?? usual;
  const isDelivered = !pinned && status.deliveredRound !== undefined;
  const round = run.rounds.get(number);
  const { open } = status;
  const waiting = open && !pinned && live.now() - open.openedAt > LONG_ROUND ? open : undefined;
  const masks = [...run.masks.values()].sort((a, b) => a.version - b.version);
  const mask = masks.findLast((one) => one.effectiveRound <= (isDelivered ? status.deliveredRound : number) + 1) ?? masks[0];
  const upToCursor = closed.filter((n) => n <= number).map((n) => run.rounds.get(n));
  const evaluated =
    isDelivered && status.loss != null ? { ...status, round: status.evaluatedRound } : upToCursor.findLast((one) => one.loss != null);
  const validated = validation(status, upToCursor);
  return {
    hasBegun: closed.length > 0,
    number,
    newest,
    usual,
    pinned,
    isDelivered,
    unknown: chosen.unknown,
    round,
    waiting,
    closed: closed.map((n) => run.rounds.get(n)),
    attendance: waiting ? run.rounds.get(waiting.round) : round,
    masks,
    mask,
    before: masks[masks.indexOf(mask) - 1],
    evaluated,
    validated,
    scoredDensity: evaluated?.evaluatedDensity ?? validated?.density ?? mask?.density,
  };
}

/** The newest validation score of these rounds. With noise, a run has only one, at its end. */
function validation(status, rounds) {
  if (!status.validatesEachRound) return status.validation;
  const found = rounds.findLast((one) => one.validationError != null);
  return found && { ...found, text: `validation error ${decimals(found.validationError, 3)}` };
}

/** Other runs only add up statistics. */
const trains = ({ network }) => network !== 'none';

const prunes = ({ policy, density }) => density < 1 || policy !== 'none';

/** A density refers only to the prunable weights, but embedding tables and others stay whole. */
const weightsLeft = ({ unprunableShare }, density) => 1 - (1 - unprunableShare) * (1 - density);

/** The server sends no news about a run that stands still, so the browser's clock decides. */
export const standsStill = (status, now) => now > Date.parse(status.stallsAt);

const START_MILLIS = 3 * 60_000;

/** Whether the run is so new that missing agents are no problem, unless they report one. */
export const isStarting = ({ state, absent, definedAt }, now) =>
  state === 'waiting' && absent.length === 0 && now < Date.parse(definedAt) + START_MILLIS;

// The first screen

function hero(live, status, run, moment, redraw) {
  return html`
    <section class=${prunes(status) ? 'hero' : 'plain'}>
      <div class="words">
        <p class="eyebrow">${status.run} <span class=${`state ${standsStill(status, live.now()) ? 'stopped' : status.state}`}>${stateText(live, status)}</span></p>
        ${status.warning ? html`<p class="warning"><strong>Warning:</strong> ${status.warning}</p>` : nothing}
        ${failureNotice(status.run, redraw)}
        ${moment.unknown ? html`<p class="warning">${moment.unknown}</p>` : nothing}
        <h1>${headline(status, moment)}</h1>
        <div class="more">
          <p class="lead">${sentence(live, status, moment)} ${run.about.label && trains(status) ? `It predicts the column “${run.about.label}”.` : nothing} ${origin(status)} ${status.note}</p>
          ${troubles(live, status, moment)} ${moment.hasBegun && trains(status) ? numbers(status, moment) : nothing}
          ${status.protection
            ? html`<p class="noise">${status.protection.join(' ')} <strong>In this run, ${status.spent}.</strong></p>`
            : nothing}
          ${status.withoutNoise ? html`<p class="noise">${status.withoutNoise}</p>` : nothing}
          ${moment.hasBegun
            ? html`<p class="next"><a href=${`#/run/${status.run}/proof`} @click=${() => verify(status.run, redraw)}>Verify this run</a></p>`
            : nothing}
        </div>
      </div>
      ${prunes(status) ? stool(status, run, moment, redraw) : nothing}
    </section>
  `;
}

function stool(status, run, moment, redraw) {
  const active = (mask) => activeWeights(status.run, run.about.layers, mask, redraw);
  if (run.about.parameters < SMALL_NETWORK) {
    moment.masks.forEach(active); // the cursor may move fast
  }
  return html`
    <figure>
      <coppice-stool
        role="img"
        aria-label=${`The model after ${roundName(moment.number)}: ${percent(moment.mask?.density)} of its prunable weights are active.`}
        .picture=${{
          layers: run.about.layers,
          mask: active(moment.mask),
          before: active(moment.before),
          agents: run.names,
          fates: moment.attendance?.fates,
          paces: paces(run, moment),
        }}
      ></coppice-stool>
      <figcaption>${moment.mask ? legend(moment) : nothing}</figcaption>
    </figure>
  `;
}

function origin({ from, firstScore, scoreName }) {
  if (!from) return nothing;
  const score = firstScore == null ? '' : `, at ${judged(scoreName, firstScore)}`;
  return html`It began with the model of <a href=${`#/run/${from}`}>${from}</a>${score}.`;
}

function stateText(live, status) {
  if (!hasContact() && status.state !== 'finished') return 'no connection; retrying';
  if (live.fault) return 'the log cannot be read';
  if (live.read < 1) return `reading the log, ${Math.floor(100 * live.read)}\u00a0%`;
  if (standsStill(status, live.now())) return 'stands still';
  return status.finishedEarly ? 'finished early' : status.state;
}

function headline(status, { evaluated, validated, scoredDensity, hasBegun }) {
  if (status.state === 'defined') return 'Waiting for an aggregator';
  if (status.state === 'waiting') {
    if (status.doing.endsWith('keepers')) return 'Waiting for keepers';
    return html`Waiting for agents: <em>${status.agents}</em> of ${status.expectedAgents} have joined`;
  }
  if (!trains(status)) return 'Statistics';
  if (!evaluated && validated) return sentenceCase(validated.text);
  if (!evaluated) return hasBegun ? 'No model has been tested yet.' : 'The first round is being trained.';
  const score = evaluated.score == null ? `Loss ${decimals(evaluated.loss, 3)}` : judged(status.scoreName, evaluated.score);
  if (!prunes(status)) return score;
  return scoredDensity === 1
    ? html`${score} with <em>all</em> weights`
    : html`${score} with <em>${roughly(weightsLeft(status, scoredDensity))}</em> of the weights`;
}

/** Rounds are tested late or not at all, and a new mask prunes the model after its test. */
function scoreOrigin(status, { number, mask, evaluated, validated, scoredDensity, isDelivered }) {
  const round = (evaluated ?? validated)?.round ?? number;
  if (isDelivered) {
    const delivered = `This is the delivered model, from ${roundName(status.deliveredRound)}.`;
    return round === status.deliveredRound ? delivered : `${delivered} The score is from ${roundName(round)}.`;
  }
  const share = (density) => roughly(weightsLeft(status, density));
  if (mask && share(scoredDensity) !== share(mask.density)) {
    return `This score is from ${roundName(round)}, with ${share(scoredDensity)} of the weights. ` +
      `After ${roundName(number)}, the model has ${share(mask.density)}.`;
  }
  return `${round === number ? 'These results are' : 'This score is'} from ${roundName(round)}.`;
}

function sentence(live, status, moment) {
  const { hasBegun, number, pinned } = moment;
  const network = `the network “${status.network}”`;
  if (!trains(status)) return 'This run adds up statistics of the partners’ data, and trains no model.';
  if (!hasBegun && status.agents < status.expectedAgents) {
    const agents = count(status.expectedAgents, 'agent');
    return `Then ${agents} will train ${network} for ${count(status.rounds, 'round')}.`;
  }
  const after = !hasBegun || number < 0 ? '' : ` ${scoreOrigin(status, moment)}`;
  const policies = { none: prunes(status) ? 'The mask stays fixed' : 'Nothing is pruned', units: 'Pruning removes whole neurons and channels' };
  const policy = policies[status.policy] ?? `The policy ${status.policy} decides which weights are pruned`;
  const isMoving = hasContact() && !standsStill(status, live.now());
  const left = status.secondsLeft >= 1 && !pinned && isMoving ? ` About ${clock(status.secondsLeft)} left.` : '';
  const train = status.state === 'finished' ? 'trained' : status.agents === 1 ? 'trains' : 'train';
  return `${count(status.agents, 'agent')} ${train} ${network}. ${policy}.${after}${left}`;
}

function numbers(status, { number, round, evaluated, validated, scoredDensity }) {
  const uploaded = round?.bytesUp === undefined ? '–' : bytes(round.bytesUp);
  const one = (name, value) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`;
  return html`
    <dl class="numbers">
      ${answers(status, evaluated).map(([name, value]) => one(name, value))} ${one('test loss', decimals(evaluated?.loss, 3))}
      ${validated
        ? one(
            `validation error after ${roundName(validated.round)}; guessing has 1`,
            validated.text.replace('validation error ', ''),
          )
        : nothing}
      ${prunes(status) ? one('density', percent(scoredDensity, 2)) : nothing}
      ${one(`uploaded in ${roundName(number)}`, uploaded)}
      ${one('round time', round?.seconds === undefined ? '–' : `${decimals(round.seconds, 2)}\u00a0s`)}
    </dl>
  `;
}

/** How good the answers are, each beside the simplest guess. */
function answers(status, evaluated) {
  if (evaluated?.meanAbsoluteError !== undefined) {
    const inUnit = (error) => `${Number(error.toPrecision(4)).toLocaleString('en')} ${status.unit}`.trim();
    return [
      ['mean absolute error', inUnit(evaluated.meanAbsoluteError)],
      ['baseline: always the mean', inUnit(status.meanAbsoluteErrorOfMean)],
    ];
  }
  const accuracy = [['test accuracy', percent(evaluated?.accuracy, 2)]];
  return status.largestClass === undefined
    ? accuracy
    : [...accuracy, [`baseline: always ${status.largestClass}`, percent(status.largestClassShare, 2)]];
}

/** The seconds that each agent trains: a mean over the last rounds up to the cursor. */
function paces(run, { closed, number }) {
  const rounds = closed.filter((round) => round.round <= number).slice(-PACE_ROUNDS);
  return run.names.map((_, agent) => {
    const times = rounds.map((round) => seconds(round.training[agent])).filter((time) => time > 0);
    return times.reduce((sum, time) => sum + time, 0) / Math.max(1, times.length);
  });
}

/** How long an agent trained, from its letter: see Attendance.java. */
const seconds = (letter = ' ') => (letter === ' ' ? 0 : 2 ** ((letter.charCodeAt(0) - 65) / 3) / 1000);

/** Agents that need attention now, even if an earlier round is pinned. */
function troubles(live, status, { waiting }) {
  const missing = Object.entries(status.missing);
  const slow = Object.entries(status.slow);
  const isWaiting = waiting && (waiting.missing.length > 0 || waiting.unblinding);
  if (missing.length + slow.length === 0 && !isWaiting) return nothing;
  const more = status.missingNames - missing.length + status.slowNames - slow.length;
  return html`
    <ul class="trouble">
      ${isWaiting ? html`<li class=${live.now() > waiting.deadlineAt || standsStill(status, live.now()) ? '' : 'waiting'}>${waitingText(waiting, live.now())}</li>` : nothing}
      ${missing.map(([name, why]) => html`<li class=${isStarting(status, live.now()) ? 'waiting' : ''}><strong>${name}</strong> ${why}</li>`)}
      ${slow.map(([name, how]) => html`<li class="waiting"><strong>${name}</strong> ${how}</li>`)}
      ${more > 0 ? html`<li>${more} more</li>` : nothing}
    </ul>
  `;
}

/** For whom an open round waits, since when, and whether it will continue without them. */
export function waitingText({ round, askedAt, missing, missingAgents, unblinding, outlook }, now) {
  const name = sentenceCase(roundName(round));
  if (missing.length === 0) return `${name} has all its answers.`;
  const others = missingAgents - missing.length;
  const names = `${missing.join(', ')}${others > 0 ? ` and ${count(others, 'other')}` : ''}`;
  const whom = unblinding ? `keepers to unblind its sum: ${names}` : names;
  return (
    `${name} has waited ${clock((now - askedAt) / 1000)} for ${whom}. ` +
    `No answer since ${time(askedAt)}. ${outlook}`
  );
}

function legend({ mask, before }) {
  const number = (one) => (one === undefined ? '' : count(one));
  return html`
    <span><i class="key wood"></i> active weight</span>
    <span><i class="key pruned"></i> pruned</span>
    ${before
      ? html`
          <span><i class="key removed"></i> ${number(mask.removed)} removed</span>
          <span><i class="key regrown"></i> ${number(mask.regrown)} regrown</span>
          <span>after ${roundName(mask.effectiveRound - 1)}</span>
        `
      : nothing}
    ${mask?.figures?.probes === undefined
      ? nothing
      : html`<p>
          ${count(mask.figures.grown)} probes stayed, and ${count(mask.figures.dropped)} older weights were dropped.
          ${mask.figures.probes > 0
            ? `The next round tries out ${count(mask.figures.probes, 'probe')}: random weights that start at zero.`
            : 'No new probes follow.'}
        </p>`}
    ${mask?.link ? html`<span>for a link of ${mask.link}, as measured by ${count(mask.statements, 'agent')}</span>` : nothing}
    <p>Each ring is a layer, each ray a neuron or channel, each leaf an agent.</p>
  `;
}

function size({ rows }) {
  if (rows.length === 0) return nothing;
  const cells = rows.map(({ name, texts, pruned, unpruned }) => [name, texts[0], texts[1], percent(pruned / unpruned)]);
  return html`
    <section>
      <h2>Size of the delivered model</h2>
      ${table('Size', ['', 'this model', 'given network', 'share'], cells)}
      <p class="noise">${ABOUT_SIZE}</p>
    </section>
  `;
}

function savings({ title, rows, note }) {
  if (rows.length === 0) return nothing;
  return html`
    <section>
      <h2>${title}</h2>
      ${table(title, ['', 'this run', 'unpruned', 'ratio'], rows.map(({ name, texts }) => [name, ...texts]))}
      <p class="noise">${note}</p>
    </section>
  `;
}

// Curves

function curves(status, moment) {
  const axis = chosenAxis();
  const xs = positions(moment.closed, axis, status.warmStart);
  const zoom = route().settings.get('zoom')?.split('-').map(Number) ?? null;
  const cursor = moment.pinned || moment.usual < moment.newest ? xs[moment.closed.indexOf(moment.round)] : null;
  const pick = ({ detail }) => {
    const next = xs.findIndex((x) => x >= detail);
    choose({ round: next < 0 ? null : moment.closed[next].round });
  };
  const marks = moment.closed.flatMap((round, i) => (round.change ? [xs[i]] : []));
  const curve = (name, key, colour, format) => {
    const points = moment.closed.flatMap((round, i) => (round[key] == null ? [] : [[xs[i], round[key]]]));
    return html`
      <figure>
        <figcaption>${name}</figcaption>
        <coppice-curves
          role="img"
          aria-label=${`${name} by ${axis.label}; the table below has the same figures`}
          @pick=${pick}
          @zoom=${({ detail }) => choose({ zoom: detail?.join('-') ?? null })}
          .picture=${{ series: [{ name, colour, points }], cursor, marks, format, zoom, label: axis.label }}
        ></coppice-curves>
      </figure>
    `;
  };
  const isValidated = status.validatesEachRound && status.validation;
  const isTested = moment.closed.some((round) => round.score != null || round.loss != null);
  const hasCurves = isTested || isValidated;
  return html`
    <section>
      <header>
        <h2>Results on ${isValidated ? 'held-out' : 'test'} data</h2>
        ${hasCurves ? axisChoice(axis) : nothing}
      </header>
      ${hasCurves ? nothing : html`<p>No round has been scored on test data.</p>`}
      <div class="pair">
        ${isTested ? curve(sentenceCase(status.scoreName ?? 'accuracy'), 'score', '--leaf', ticks(status.scoreName)) : nothing}
        ${isTested ? curve('Loss', 'loss', '--bark', (loss) => decimals(loss, 2)) : nothing}
        ${isValidated ? curve('Validation error at the partners', 'validationError', '--leaf', (error) => decimals(error, 2)) : nothing}
      </div>
      ${marks.length === 0 ? nothing : html`<p class="noise">${hasCurves ? 'Dashed lines mark outages of partners:' : 'Outages of partners:'}</p><ul class="noise">${moment.closed.flatMap((round) => round.change ?? []).slice(-MAX_CHANGES).map((text) => html`<li>${text}</li>`)}</ul>`}
      ${moment.pinned ? nothing : recall(status)}
      ${allRounds(status, moment.closed)}
    </section>
  `;
}

/** A bar for each class. It is a table, so that screen readers get the same figures. */
function recall({ classes = [], classCount, evaluatedRound }) {
  if (classes.length === 0) return nothing;
  const when = evaluatedRound < 0 ? 'before round 0' : `after round ${evaluatedRound}`;
  return html`
    <table class="recall">
      <caption>
        Recall ${when}: the share of each class's test samples that the model gets right.
        ${classes.length < classCount ? `Of ${count(classCount)} classes, these ${classes.length} have the lowest recall.` : nothing}
      </caption>
      <thead><tr><th scope="col">class</th><th scope="col">recall</th><th scope="col">samples</th></tr></thead>
      <tbody>
        ${classes.map(
          ({ name, samples, recall: share }) => html`
            <tr>
              <th scope="row"><bdi title=${name}>${name}</bdi></th>
              <td>${share == null ? 'not tested' : recallBar(share)}</td>
              <td>${count(samples)}</td>
            </tr>
          `,
        )}
      </tbody>
    </table>
  `;
}

const recallBar = (share) => html`
  <div><svg aria-hidden="true"><rect width=${`${100 * share}%`} height="100%"></rect></svg>${percent(share, 0)}</div>
`;

function allRounds(status, rounds) {
  const isOpen = route().settings.has('table');
  const ifValidated = (cell) => (status.validatesEachRound ? [cell] : []);
  const heads = ['round', status.scoreName ?? 'accuracy', 'loss', ...ifValidated('validation error'), 'density', 'updates', 'sent', 'received', 'seconds'];
  const cells = (round) => [
    round.round,
    scoreText(status.scoreName, round.score, 2),
    decimals(round.loss, 4),
    ...ifValidated(decimals(round.validationError, 3)),
    percent(round.evaluatedDensity ?? round.density, 2),
    round.contributors,
    bytes(round.bytesUp),
    bytes(round.bytesDown),
    decimals(round.seconds, 2),
  ];
  return html`
    <button aria-expanded=${isOpen} @click=${() => choose({ table: isOpen ? null : '' })}>
      ${isOpen ? 'Hide the table' : 'All rounds as a table'}
    </button>
    ${isOpen ? table('All rounds', heads, rounds.map(cells)) : nothing}
  `;
}

// Layers

function layers(run, moment) {
  const last = Math.max(moment.newest, 1);
  const x = (round) => (100 * Math.max(0, round)) / last;
  return html`
    <section>
      <h2>Density of each layer</h2>
      <p class="noise">The share of active weights, from 0&nbsp;% at the bottom of a band to 100&nbsp;% at its top.</p>
      <ul class="layers">
        ${run.about.layers.map((layer, l) => {
          const share = (mask) => mask.kept[l] / layer.weights;
          const steps = moment.masks.map((mask, m) => {
            const next = moment.masks[m + 1];
            const y = 30 - 30 * share(mask);
            return `L${x(mask.effectiveRound - 1)} ${y}L${next ? x(next.effectiveRound - 1) : 100} ${y}`;
          });
          return html`
            <li>
              <span>${layer.name}</span>
              <svg viewBox="0 0 100 30" preserveAspectRatio="none" aria-hidden="true">
                <rect width="100" height="30"></rect>
                <path d=${`M0 30${steps.join('')}L100 30Z`}></path>
                <line x1=${x(moment.number)} x2=${x(moment.number)} y1="0" y2="30"></line>
              </svg>
              <span class="share">${percent(moment.mask && share(moment.mask))}</span>
              <span class="of">of ${count(layer.weights)} weights</span>
            </li>
          `;
        })}
        <li>${scale(roundName(0), roundName(last))}</li>
      </ul>
    </section>
  `;
}

// Agents

const FATES = {
  c: 'contributed',
  r: 'submitted',
  a: 'without an answer',
  x: 'rejected',
  s: 'missed the deadline',
  '-': 'absent or not selected',
};

const byName = new Intl.Collator('en', { numeric: true }).compare;

function people(run, { attendance }) {
  if (!attendance) return nothing;
  const { fates, round } = attendance;
  const named = (letter) => run.agents.filter((agent) => fates[agent.agent] === letter).map((agent) => agent.name).sort(byName);
  return html`
    <section>
      <h2>Who took part in ${roundName(round)}</h2>
      <dl class="people">
        ${Object.entries(FATES).map(([letter, word]) => {
          const names = named(letter);
          return names.length === 0 ? nothing : html`<div><dt>${names.length} ${word}</dt><dd>${names.join(', ')}</dd></div>`;
        })}
      </dl>
    </section>
  `;
}

function versions(status) {
  const all = Object.entries(status.versions);
  if (all.length < 2) return nothing;
  return html`
    <section>
      <h2>Versions of Coppice</h2>
      <dl class="people">${all.map(([version, names]) => html`<div><dt>${version}</dt><dd>${names}</dd></div>`)}</dl>
    </section>
  `;
}

// Rounds

const PHASES = ['train', 'wait', 'aggregate', 'decide'];

/** Names only the bars that the run has. In a private run, agents report no training time. */
function phaseKeys(rounds) {
  const isTimed = rounds.some((round) => round.trainSeconds > 0);
  const names = {
    train: isTimed && 'train',
    wait: isTimed ? 'wait and send' : 'train and send',
    aggregate: 'aggregate',
    decide: rounds.some((round) => round.decidedAt > 0) && 'decide on the mask',
  };
  return PHASES.filter((phase) => names[phase]).map(
    (phase) => html`<span><i class=${`key ${phase}`}></i> ${names[phase]}</span>`,
  );
}

/** When the phases of a round ended, in seconds after its opening. */
function phases(round) {
  const since = (at) => Math.max(0, at - round.openedAt) / 1000;
  const sent = since(round.reportedAt);
  const closed = Math.max(sent, since(round.closedAt));
  return [Math.min(sent, round.trainSeconds), sent, closed, Math.max(closed, since(round.decidedAt))];
}

function timeline(moment) {
  const rounds = moment.closed.filter((round) => round.round <= moment.number).slice(-TIMELINE_ROUNDS);
  const longest = Math.max(...rounds.map((round) => phases(round)[3]));
  return html`
    <section>
      <header>
        <h2>Where the time goes</h2>
        <p class="keys">${phaseKeys(moment.closed)}</p>
      </header>
      <ol class="timeline">
        ${rounds.toReversed().map((round) => {
          const ends = phases(round);
          return html`
            <li>
              <button @click=${() => choose({ round: round.round })}>round ${round.round}</button>
              <svg aria-hidden="true">
                ${PHASES.map((phase, p) => {
                  const from = p === 0 ? 0 : ends[p - 1];
                  const part = (seconds) => `${(100 * seconds) / longest}%`;
                  return svg`<rect class=${phase} x=${part(from)}
                    width=${part(ends[p] - from)} height="100%"></rect>`;
                })}
              </svg>
              <span>${decimals(ends[3], 2)} s</span>
            </li>
          `;
        })}
        <li>${scale('0 s', `${decimals(longest, 2)} s`)}</li>
      </ol>
    </section>
  `;
}

// The ledger

function ledger(run) {
  return html`
    <section>
      <h2>Events in the ledger</h2>
      <ol class="ledger" tabindex="0">
        ${repeat(
          run.ledger.toReversed(),
          (event) => event.offset,
          (event) => html`
            <li class=${event.kind}>
              <time>${time(event.at)}</time><span>${event.text}</span><code>${event.position}</code>
            </li>
          `,
        )}
      </ol>
    </section>
  `;
}
