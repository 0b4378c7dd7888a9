// A table of figures. In a narrow window, each row becomes a list, so that nothing scrolls sideways.

import { html } from './lib/lit/lit-html.js';

/**
 * @param {string[]} heads the names of the columns
 * @param rows each with its name, and then its cells
 * @param shown what stands above a column
 */
export function table(label, [first, ...heads], rows, shown = (head) => head) {
  return html`
    <div class="wide" tabindex="0" role="region" aria-label=${label}>
      <table>
        <thead><tr>${first ? html`<th>${first}</th>` : html`<td></td>`}${heads.map((head, h) => html`<th>${shown(head, h)}</th>`)}</tr></thead>
        <tbody>
          ${rows.map(([name, ...cells]) => html`<tr><th data-head=${first}>${name}</th>${cells.map((cell, c) => html`<td data-head=${heads[c]}>${cell}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
  `;
}
