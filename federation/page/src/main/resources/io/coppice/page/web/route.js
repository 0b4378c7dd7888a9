// The address holds the state of the view, so that a link shows the same.

/** The current view: its path in parts, and its settings. */
export function route() {
  const [path, query] = location.hash.replace(/^#\/?/, '').split('?');
  return {
    path: path.split('/').filter(Boolean).map(decodeURIComponent),
    settings: new URLSearchParams(query),
  };
}

/** The round in the address. `unknown` says why it cannot be shown; without a round, both are undefined. */
export function chosenRound(closedRounds) {
  const text = route().settings.get('round');
  if (text === null) return {};
  if (/^\d+$/.test(text) && Number(text) < closedRounds) return { round: Number(text) };
  const known = closedRounds > 0 ? `The closed rounds are 0 to ${closedRounds - 1}.` : 'No round is closed yet.';
  return { unknown: `Round “${text}” cannot be shown. ${known}` };
}

/** Changes settings of the view. A null removes one. */
export function choose(changes) {
  const { settings } = route();
  for (const [key, value] of Object.entries(changes)) {
    value == null ? settings.delete(key) : settings.set(key, value);
  }
  const path = location.hash.replace(/^#?\/?/, '').split('?')[0];
  const query = settings.toString();
  history.replaceState(null, '', `#/${path}${query ? `?${query}` : ''}`);
  dispatchEvent(new Event('chosen'));
}
