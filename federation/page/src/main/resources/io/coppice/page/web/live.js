// The live state of the log. The server first sends everything, then changes.

import { regainContact } from './contact.js';

const SILENCE = 12_000; // the server sends something every five seconds


/** The part of a version that names one start of the server. */
let server;

function emptyRun() {
  return { about: null, agents: [], names: [], rounds: new Map(), masks: new Map(), ledger: [] };
}

/** Follows all runs, or the details of some. */
export class Live {
  /**
   * @param {string[]} wanted ids of the runs to follow in detail; none for the list of runs
   * @param {() => void} changed called after every change
   */
  constructor(wanted, changed) {
    this.wanted = wanted;
    this.changed = changed;
    this.statuses = new Map();
    this.details = new Map(wanted.map((id) => [id, emptyRun()]));
    this.refused = new Map(); // why this version cannot show a run, by its id
    this.read = 0;
    this.hasNews = false;
    this.version = '';
    this.onVisibility = () => (document.hidden ? this.disconnect() : this.connect());
    document.addEventListener('visibilitychange', this.onVisibility);
    this.connect();
  }

  connect() {
    this.disconnect();
    const query = new URLSearchParams(this.wanted.map((id) => ['run', id]));
    query.set('since', this.version);
    this.source = new EventSource(`api/live?${query}`);
    this.source.onmessage = (message) => this.take(JSON.parse(message.data));
    this.source.onerror = () => this.lost();
    this.listen();
  }

  disconnect() {
    clearTimeout(this.watch);
    this.source?.close();
    this.source = undefined;
  }

  close() {
    this.isClosed = true;
    document.removeEventListener('visibilitychange', this.onVisibility);
    this.disconnect();
  }

  /** Reconnects after a silence, because a lost network causes no error. */
  listen(patience = SILENCE) {
    clearTimeout(this.watch);
    this.watch = setTimeout(() => this.lost(), patience);
  }

  async lost() {
    this.disconnect();
    await regainContact();
    if (!this.isClosed && !this.source && !document.hidden) this.connect();
  }

  take(news) {
    this.listen();
    if (news.whole) {
      this.statuses.clear();
      this.wanted.forEach((id) => this.details.set(id, emptyRun()));
    }
    const start = news.version.replace(/-\d+$/, '');
    if (server && server !== start) dispatchEvent(new Event('restarted'));
    server = start;
    this.hasNews = true;
    this.version = news.version;
    this.read = news.read;
    this.fault = news.fault;
    this.refused = new Map(Object.entries(news.refused ?? {}));
    this.clock = news.now - Date.now();
    news.runs.forEach((status) => this.statuses.set(status.run, status));
    Object.entries(news.details).forEach(([id, changes]) => merge(this.details.get(id), changes));
    this.changed();
  }

  /** Why a run cannot be shown; undefined if it can. */
  whyMissing(id) {
    if (this.statuses.has(id) && this.details.get(id).about) return undefined;
    return this.refused.get(id) ?? this.fault ?? (this.read === 1 ? `There is no run ${id}.` : 'Reading the log …');
  }

  /** The server's time. */
  now() {
    return Date.now() + (this.clock ?? 0);
  }
}

function merge(run, changes) {
  run.about = changes.about ?? run.about;
  if (changes.agents.length > 0) {
    changes.agents.forEach((agent) => (run.agents[agent.agent] = agent));
    run.names = run.agents.map((agent) => agent.name);
  }
  changes.rounds.forEach((round) => run.rounds.set(round.round, round));
  changes.masks.forEach((mask) => run.masks.set(mask.version, mask));
  if (changes.ledger.length > 0) {
    run.ledger = [...run.ledger, ...changes.ledger].slice(-200);
  }
}
