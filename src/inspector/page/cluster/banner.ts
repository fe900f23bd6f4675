// Renders a verdict as a banner. The cluster's verdict is the first thing on the page.
import { html, type TemplateResult } from '../html.ts';
import type { PageVerdict } from './judge.ts';

const ICONS: Readonly<Record<PageVerdict['level'], string>> = {
  good: 'M4 10.5l4 4 8-9',
  warn: 'M10 4v8M10 15.2v.6',
  bad: 'M5 5l10 10M15 5L5 15',
  unknown: 'M5 10h10',
};

/** With the role `status`, screen readers announce it when it changes. */
export function banner(
  { level, text, title, todo }: PageVerdict,
  role: 'status' | 'heading' = 'status',
): TemplateResult {
  return html`<section class="verdict ${level}">
    <svg viewBox="0 0 20 20" aria-hidden="true"><path d=${ICONS[level]} /></svg>
    <div><strong role=${role}>${title}</strong><p>${text}</p>
      ${todo ? html`<p class="todo">${todo}</p>` : ''}</div></section>`;
}
