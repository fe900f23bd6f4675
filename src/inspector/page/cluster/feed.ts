// The event feed, latest first.

import { clock, zone } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import type { Story } from './stories.ts';

/** Simulated times have no zone. */
export function feed(
  stories: readonly Story[],
  zoneOf: (atMs: number) => string = zone,
  title = 'What happened',
  none = 'Nothing yet since this inspector was opened.',
): TemplateResult {
  return html`<section class="feed"><h2>${title}</h2>${
    stories.length === 0 ? html`<p>${none}</p>` : ''
  }<ol>${stories.map(
    ({ atMs, text, tone, who }) => html`<li>
      <time>${clock(atMs)} ${zoneOf(atMs)}</time><i class=${tone}></i>
      <span>${who === '' ? '' : html`<b>${who}</b> `}${text}</span></li>`,
  )}</ol></section>`;
}
