// The address holds the state of the view, so that a link shows the same.

/** The current view: its path in parts, and its settings. */
export function route() {
  const [path, query] = location.hash.replace(/^#\/?/, '').split('?');
  return {
    path: path.split('/').filter(Boolean).map(decodeURIComponent),
    settings: new URLSearchParams(query),
  };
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
