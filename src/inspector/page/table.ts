// A table. On a phone, each row is a block, and each cell has a label.

import type { TruncatedList } from '../messages.ts';
import { count } from './format.ts';
import { html, type TemplateResult } from './html.ts';

export function table(
  head: readonly string[],
  rows: readonly (readonly (string | TemplateResult)[])[],
  look: 'texts' | 'rows' = 'texts',
): TemplateResult {
  return html`<table class=${look}><thead><tr>${head.map(
    (name) => html`<th scope="col" data-name=${name}>${name}</th>`,
  )}</tr></thead><tbody>${rows.map(
    (row) => html`<tr>${row.map((text, at) => html`<td data-name=${head[at]}>${text}</td>`)}</tr>`,
  )}</tbody></table>`;
}

/** Notes how many items a list omits, and why it may be stale. */
export function rest(parts: readonly TruncatedList<unknown>[]): TemplateResult {
  const more = parts.reduce((sum, part) => sum + part.more, 0);
  const errors = parts.flatMap((part) => part.error ?? []);
  return html`${errors.map((error) => html`<p class="alarm">Cannot be read: ${error}</p>`)}
    ${more === 0 ? '' : html`<p>And ${count(more)} more.</p>`}`;
}
