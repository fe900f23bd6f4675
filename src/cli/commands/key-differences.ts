// What `--diff` prints for a key. No changed line is shortened, because people approve it.
import { isUtf8 } from 'node:buffer';
import type { ImportDifference } from '../../config/internal.ts';
import { diffLines } from '../../lib/diff.ts';
import { jsonLines } from '../../lib/json-lines.ts';
import { visible, visibleName } from '../../lib/visible.ts';
import { isJson, JSON_TYPE, lifetimeOf } from '../output.ts';

type DifferenceSide = ImportDifference['stored'];

const CONTEXT_LINES = 3;

export function differenceText({ action, given, key, stored }: ImportDifference): string {
  const compare = (isIndented: boolean) =>
    diffLines(withLifetime(stored, isIndented), withLifetime(given, isIndented));
  const indented = compare(true);
  // If only the white space of JSON differs, indenting both sides would hide that.
  const lines = indented.some(([mark]) => mark !== ' ') ? indented : compare(false);
  const isShown = (at: number) =>
    lines
      .slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1)
      .some(([mark]) => mark !== ' ');
  const shown = lines.flatMap(([mark, text], at) => {
    if (isShown(at)) return `${mark} ${visible(text)}`;
    return at === 0 || isShown(at - 1) ? '  …' : [];
  });
  return `${[`${action} ${visibleName(key)}`, ...shown].join('\n')}\n`;
}

/** JSON comes as its text too, because parsing would round long numbers. */
export function differenceJson({
  action,
  given,
  key,
  stored,
}: ImportDifference): Record<'action' | 'file' | 'key' | 'stored', unknown> {
  return { action, key, stored: stored && sideJson(stored), file: given && sideJson(given) };
}

function sideJson(side: NonNullable<DifferenceSide>) {
  return { ...fieldsOf(side), expiresAt: side.expiresAt, lease: side.lease };
}

function fieldsOf({ content, contentType }: NonNullable<DifferenceSide>) {
  const bytes = Buffer.from(content);
  return isUtf8(bytes)
    ? { contentType, text: bytes.toString() }
    : { contentType, base64: bytes.toString('base64') };
}

function withLifetime(side: DifferenceSide, isIndented: boolean): readonly string[] {
  const lifetime = lifetimeOf(side ?? {});
  return [...linesOf(side, isIndented), ...(lifetime === '' ? [] : [`(expires ${lifetime})`])];
}

function linesOf(side: DifferenceSide, isIndented: boolean): readonly string[] {
  if (side === undefined) return [];
  const { base64, contentType = 'no type', text } = fieldsOf(side);
  if (text === undefined)
    return [`(${contentType}, as base64)`, ...(base64.match(/.{1,76}/g) ?? [])];
  if (contentType !== JSON_TYPE) return [`(${contentType})`, ...text.split('\n')];
  return isIndented && isJson(text) ? jsonLines(text) : text.split('\n');
}
