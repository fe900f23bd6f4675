// The `.properties` format, as `java.util.Properties.load` reads it. Java takes `#---` for a
// comment, while Spring begins another document there. The two agree unless a document names a
// profile or shortens a list, because a later document overrides just as a later line does.
import type { JsonValue } from '../../versions/index.ts';
import { ON_PROFILE } from '../documents.ts';
import { emptyMap, type FileDocument, LineError, type TreeMap } from '../tree.ts';
import type { FileFrame, ParseOptions } from './format.ts';

export const FRAME: FileFrame = { start: '', between: '\n', end: '\n', empty: '' };
export const IS_FLATTENED = true;
/** Java knows no other white space, so a no-break space belongs to the name or the value. */
const INDENT = /^[ \t\f]+/;
const SEPARATOR = /^[ \t\f]*[=:]?[ \t\f]*/;
const DOCUMENT_MARK = /^[#!]---[ \t\f]*$/;
const BANNER =
  'Spring begins no document here, because a comment is next to this line, but a profile ' +
  'follows; put an empty line between this line and the comment';
const LIST_SHORTHAND =
  'Spring splits the value of a name that ends in [] at its commas, but it is imported as one key';
const CONTROLS: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' };
const LETTERS = new Map(Object.entries(CONTROLS).map(([letter, control]) => [control, letter]));

export function parse(text: string, { warn }: ParseOptions): FileDocument[] {
  const documents: FileDocument[] = [];
  let map: TreeMap | undefined;
  let bannerLine: number | undefined;
  const lines = text.split('\n');
  for (const { line, source } of logicalLines(lines)) {
    if (source === undefined) {
      if (!isBanner(lines, line - 1)) map = undefined;
      bannerLine = map && line;
      continue;
    }
    if (map === undefined) {
      map = emptyMap();
      documents.push({ line, tree: map });
    }
    const end = endOfName(source);
    const name = unescaped(source.slice(0, end), line);
    const rest = source.slice(end).replace(SEPARATOR, '');
    const value = unescaped(rest, line);
    if (source.slice(0, end).includes('\u00a0') || rest.startsWith('\u00a0')) {
      warn('a no-break space is part of the name, or begins the value', name);
    }
    if (name.endsWith('[]')) warn(LIST_SHORTHAND, name);
    if (bannerLine !== undefined && ON_PROFILE.test(name)) throw new LineError(bannerLine, BANNER);
    bannerLine = undefined;
    const earlier = map.fields.get(name)?.tree;
    if (earlier?.kind === 'leaf' && earlier.value !== value) {
      warn('a name is set again, and the last value counts', name);
    }
    map.fields.set(name, { line, tree: { kind: 'leaf', value } });
  }
  return documents;
}

/** Joins continued lines, and skips comments. The mark between documents has no `source`. */
function* logicalLines(lines: readonly string[]): Generator<{ line: number; source?: string }> {
  let source = '';
  let line = 0;
  for (const [at, whole] of lines.entries()) {
    const part = whole.replace(INDENT, '');
    if (source === '') {
      line = at + 1;
      if (DOCUMENT_MARK.test(whole)) yield { line };
      if (part === '' || part.startsWith('#') || part.startsWith('!')) continue;
    }
    const isContinued = endsInEscape(part);
    source += isContinued ? part.slice(0, -1) : part;
    if (isContinued) continue;
    yield { line, source };
    source = '';
  }
  if (source !== '') yield { line, source };
}

/** Spring takes a mark for decoration if a comment of the same kind is next to it. */
function isBanner(lines: readonly string[], at: number): boolean {
  const kind = lines[at]?.[0];
  return [lines[at - 1], lines[at + 1]].some((other) => other?.replace(INDENT, '')[0] === kind);
}

function endsInEscape(part: string): boolean {
  let count = 0;
  while (part[part.length - 1 - count] === '\\') count++;
  return count % 2 === 1;
}

function endOfName(source: string): number {
  let at = 0;
  while (at < source.length && !'=: \t\f'.includes(source.charAt(at))) {
    at += source[at] === '\\' ? 2 : 1;
  }
  return at;
}

function unescaped(source: string, line: number): string {
  return source.replace(/\\(u[\da-fA-F]{4}|.)/gs, (_all, escaped: string) => {
    if (escaped.length > 1) return String.fromCharCode(Number.parseInt(escaped.slice(1), 16));
    if (escaped !== 'u') return CONTROLS[escaped] ?? escaped;
    throw new LineError(line, '\\u needs four hexadecimal digits; write \\\\ for a backslash');
  });
}

/** Writes only ASCII, which Java reads the same as ISO 8859-1 and as UTF-8. */
export function print(values: ReadonlyMap<string, JsonValue>): string {
  const lines = [...values].map(([name, value]) => {
    // An import refuses a file that begins with a Markdown fence.
    const left = name.replace(/^[#!`]|[\\=: ]|[^ -~]/g, escapeOf);
    return `${left}=${String(value).replace(/^ |\\|[^ -~]/g, escapeOf)}`;
  });
  return lines.join('\n');
}

function escapeOf(character: string): string {
  if (/[ -~]/.test(character)) return `\\${character}`;
  const code = character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  return `\\${LETTERS.get(character) ?? `u${code}`}`;
}
