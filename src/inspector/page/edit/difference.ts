// Shows what a write would change in one key.

import { guard } from 'lit-html/directives/guard.js';
import { printable } from '../../../errors.ts';
import { type DiffLine, diffLines } from '../../../lib/diff.ts';
import { jsonLines } from '../../../lib/json-lines.ts';
import { amount } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { hunkLines } from '../tabs/key-page.ts';
import { base64Lines, formatOf, type KeyContent } from './content.ts';

/** Undefined stands for a key that does not exist. */
export function difference(before: KeyContent | undefined, after: KeyContent | undefined): unknown {
  return guard([before, after], () => render(before, after));
}

function render(before: KeyContent | undefined, after: KeyContent | undefined): TemplateResult {
  const compare = (isIndented: boolean) =>
    diffLines(linesOf(before, isIndented), linesOf(after, isIndented));
  const indented = compare(true);
  // If only the white space of JSON differs, indenting both sides would hide that.
  const lines = indented.some(([mark]) => mark !== ' ') ? indented : compare(false);
  return hunkList(lines, html`<code class="soft">${describe(before)} → ${describe(after)}</code>`);
}

export function hunkList(lines: readonly DiffLine[], heading?: TemplateResult): TemplateResult {
  return html`<div class="diff" tabindex="0" role="group" aria-label="Difference">${heading}
    ${hunkLines(lines)}</div>`;
}

function linesOf(content: KeyContent | undefined, isIndented: boolean): readonly string[] {
  if (content === undefined) return [];
  const { bytes, text } = content;
  if (text === undefined) return base64Lines(bytes);
  return isIndented && formatOf(content) === 'json' ? jsonLines(text) : text.split('\n');
}

function describe(content: KeyContent | undefined): string {
  if (content === undefined) return 'no key';
  const { bytes, text, type } = content;
  const shown = text === undefined ? ', as base64' : '';
  return `${printable(type) || 'no type'} (${amount(bytes.length, 'byte', 'bytes')}${shown})`;
}
