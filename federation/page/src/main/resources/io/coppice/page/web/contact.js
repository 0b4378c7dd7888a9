// Every request to the server, and what the page says while it does not answer.

import { html, nothing } from './lib/lit/lit-html.js';

const RETRY = 1_000;
const PATIENCE = 60_000; // the server may have to rebuild a model
const UNAUTHORIZED = 401;
const PROXY_ERRORS = [502, 503, 504];

/** 'present', 'lost', or 'locked' if the server answers, but has another token by now. */
let contact = 'present';

export const hasContact = () => contact === 'present';

function note(state) {
  if (state === contact) return;
  contact = state;
  dispatchEvent(new Event('chosen'));
}

/** Repeats a request until the server answers. Null if it has nothing to give. */
export async function request(path, { as = 'json', ...options } = {}) {
  for (;;) {
    try {
      const response = await fetch(path, { signal: AbortSignal.timeout(PATIENCE), ...options });
      if (response.status !== UNAUTHORIZED && !PROXY_ERRORS.includes(response.status)) {
        const body = response.ok ? await response[as]() : null;
        note('present');
        return body;
      }
      note(response.status === UNAUTHORIZED ? 'locked' : 'lost');
    } catch {
      note('lost');
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY));
  }
}

/** Says that contact is lost, and returns when the server answers again. */
export async function regainContact() {
  if (hasContact()) note('lost');
  await new Promise((resolve) => setTimeout(resolve, RETRY));
  await request('icon.svg', { as: 'text', cache: 'no-store' });
}

export function contactNotice() {
  if (hasContact()) return nothing;
  return html`<p class="warning contact" role="alert">
    <strong>Contact is lost,</strong> so this page may be out of date.
    ${contact === 'locked'
      ? html`Its server has started again, with a new token. <code>coppice page --dir DIR</code> has printed the new
          address; <code>coppice host</code> has written it into <code>page.txt</code>.`
      : html`It keeps trying. If the command that showed it has ended, run <code>coppice page --dir DIR</code>, and open
          the address that it prints.`}
  </p>`;
}
