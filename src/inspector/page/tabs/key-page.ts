// One key: the difference between two of its versions, and its history.

import { type DiffLine, diffLines } from '../../../lib/diff.ts';
import { jsonLines } from '../../../lib/json-lines.ts';
import { visible } from '../../../lib/visible.ts';
import type { KeyHistoryView, VersionSample } from '../../messages.ts';
import { hunksOf } from '../edit/hunks.ts';
import { amount, dateAndTime } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { masked } from '../masked.ts';
import { fragment, linkTo } from '../settings.ts';
import { table } from '../table.ts';

const MARKS = { ' ': 'same', '-': 'removed', '+': 'added' } as const;

/** `action` makes the button for each earlier version that has a content. */
export function keyPage(
  { from, items, showsValues, to }: KeyHistoryView,
  action?: (version: VersionSample) => TemplateResult,
): TemplateResult {
  if (items.length === 0 && to === undefined) return html`<p>This key has no stored version.</p>`;
  const choice = ({ version }: VersionSample, side: 'from' | 'to', now?: VersionSample) =>
    html`<a class="choice" href=${linkTo({ [side]: String(version) })}
      aria-current=${version === now?.version} aria-label="Compare ${side} version ${version}"
      >${side}</a>`;
  const latest = fragment().has('after') ? undefined : items[0];
  const rows = items.map((one) => [
    one.kind === 'write' ? `${one.version}` : `${one.version} (${one.kind})`,
    `${one.revision}`,
    dateAndTime(one.atMs),
    one.by,
    one.reason,
    preview(one),
    ...(showsValues ? [html`${choice(one, 'from', from)} ${choice(one, 'to', to)}`] : []),
    ...(action ? [one === latest || one.bytes === undefined ? '' : action(one)] : []),
  ]);
  const head = ['Version', 'Revision', 'Written', 'By', 'Reason', 'Value'];
  if (showsValues) head.push('Compare');
  if (action) head.push('Restore');
  return html`${showsValues ? difference(from, to) : ''}${table(head, rows)}`;
}

/** Says when a temporary version expires. Empty for a permanent one. */
export function lifetimeOf({
  expiresAt,
  lease,
}: Pick<VersionSample, 'expiresAt' | 'lease'>): string {
  const ends = [expiresAt && dateAndTime(expiresAt), lease && `with lease ${lease}`];
  return ends.filter(Boolean).join(' or ');
}

export function preview(sample: VersionSample): TemplateResult {
  const lifetime = lifetimeOf(sample);
  const value = valuePreview(sample);
  return lifetime === '' ? value : html`${value} <span class="soft">expires ${lifetime}</span>`;
}

function valuePreview(sample: VersionSample): TemplateResult {
  const { isTruncated, text } = sample;
  if (text === undefined) return html`<span class="soft">${describe(sample)}</span>`;
  return masked(sample, html`<code>${visible(text)}${isTruncated ? '…' : ''}</code>`);
}

function describe({ bytes, type }: VersionSample): string {
  if (bytes === undefined) return 'deleted';
  return [amount(bytes, 'byte', 'bytes'), type].filter(Boolean).join(', ');
}

function difference(
  from: VersionSample | undefined,
  to: VersionSample | undefined,
): TemplateResult {
  if (to === undefined) return html`<p class="alarm">The chosen version is not stored.</p>`;
  const sides = from === undefined ? [to] : [from, to];
  const compare = (isIndented: boolean) =>
    diffLines(linesOf(from ?? to, isIndented), linesOf(to, isIndented));
  const differs = (all: readonly DiffLine[]) => all.some(([mark]) => mark !== ' ');
  const indented = compare(true);
  // If only the white space of JSON differs, indenting both sides would hide that.
  const changed = differs(indented) ? indented : compare(false);
  const lines = differs(changed) ? hunkLines(changed) : indented.map(diffLine);
  const isRetyped = sides.every(({ bytes }) => bytes !== undefined) && sides[0]?.type !== to.type;
  const types = sides.map(({ type }) => type || 'no type').join(' → ');
  const notes = sides.flatMap(({ bytes, isTruncated, text, version }) => {
    if (isTruncated) return `Only the first 64 KiB of version ${version} are shown.`;
    return text === undefined && bytes !== undefined ? `Version ${version} is not text.` : [];
  });
  const title = from ? `From version ${from.version} to ${to.version}` : `Version ${to.version}`;
  return html`<h2>${title}. ${notes.join(' ')}</h2>
    ${isRetyped ? html`<p class="warning">The type has changed: ${types}.</p>` : ''}
    ${masked(to, html`<div class="diff" tabindex="0">${lines}</div>`)}`;
}

/** Shows only the changes and their context. */
export function hunkLines(lines: readonly DiffLine[]): readonly TemplateResult[] {
  return hunksOf(lines).map((line) =>
    typeof line === 'string' ? html`<code class="soft">⋯ ${line}</code>` : diffLine(line),
  );
}

function diffLine([mark, text]: DiffLine): TemplateResult {
  const shown = text.split('\t').map(visible).join('\t');
  return html`<code class=${MARKS[mark]}>${mark} ${shown}</code>`;
}

function linesOf(sample: VersionSample, isIndented: boolean): readonly string[] {
  const { text, type } = sample;
  if (text === undefined) return [`(${describe(sample)})`];
  return isIndented && type === 'application/json' ? jsonLines(text) : text.split('\n');
}
