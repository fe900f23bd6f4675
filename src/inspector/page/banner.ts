// A verdict: that of the cluster is the first thing on the page.
import { html, type TemplateResult } from 'lit-html';
import type { Verdict } from './judge.ts';

const ICONS: Readonly<Record<Verdict['level'], string>> = {
  good: 'M4 10.5l4 4 8-9',
  warn: 'M10 4v8M10 15.2v.6',
  bad: 'M5 5l10 10M15 5L5 15',
  unknown: 'M5 10h10',
};

/** With the role `status` it is read aloud when it changes. */
export function banner(
  { level, text, title, todo }: Verdict,
  role: 'status' | 'heading' = 'status',
): TemplateResult {
  return html`<section class="verdict ${level}">
    <svg viewBox="0 0 20 20" aria-hidden="true"><path d=${ICONS[level]} /></svg>
    <div><strong role=${role}>${title}</strong><p>${text}</p>
      ${todo ? html`<p class="todo">${todo}</p>` : ''}</div></section>`;
}
