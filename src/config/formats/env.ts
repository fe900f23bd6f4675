// The `.env` format. It has no standard: dotenv, Docker Compose and shells disagree about `#`, `$`
// and backslashes. dotenv also skips lines that it cannot read, and reports no positions. So this
// file finds each assignment, refuses the disputed ones, and has dotenv read the others.
import { parse as parseAssignment } from 'dotenv';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { JsonValue } from '../../versions/index.ts';
import { jsonIn } from '../entries.ts';
import { addField, emptyMap, type FileDocument, LineError, quoted } from '../tree.ts';
import { quoteValue, shellTrouble } from './env-quoting.ts';
import type { FileFrame, ParseOptions, Warn } from './format.ts';

export const FRAME: FileFrame = { start: '', between: '\n', end: '\n', empty: '' };
const NAME = /^[\w.-]+$/;
const ASSIGNMENT = /^\s*(?:export\s+)?([\w.-]+)\s*=(.*)$/s;
const BLANK_OR_COMMENT = /^\s*(#|$)/;
const QUOTES: readonly string[] = ["'", '"', '`'];
const USE_SINGLE_QUOTES = 'put the value in single quotes to keep it as it is';

export function parse(text: string, options: ParseOptions): FileDocument[] {
  const map = emptyMap();
  const lines = text.split('\n');
  for (let at = 0; at < lines.length; at++) {
    const line = at + 1;
    const first = lines[at] as string;
    if (BLANK_OR_COMMENT.test(first)) continue;
    const [, name, rest = ''] = ASSIGNMENT.exec(first) ?? [];
    if (name === undefined) {
      throw new LineError(line, "expected NAME=value, with a name of A-Z, a-z, 0-9, '_', '.', '-'");
    }
    const isQuoted = QUOTES.includes(rest.trimStart().charAt(0));
    const parts = isQuoted ? quotedLines(rest.trimStart(), lines, at) : [unquoted(rest, line)];
    at += parts.length - 1;
    const source = parts.join('\n');
    checkUndisputed(source, line, options);
    // A fixed name, because dotenv would lose `__proto__`.
    const { value = '' } = parseAssignment(`value=${source}`);
    addField(map, name, { line, tree: { kind: 'leaf', value } });
  }
  return [{ line: 1, tree: map }];
}

function unquoted(rest: string, line: number): string {
  const hash = rest.indexOf('#');
  if (hash === -1) return rest.trim();
  if (/\s/.test(rest.charAt(hash - 1))) return rest.slice(0, hash).trim();
  const message = '# may begin a comment or belong to the value';
  throw new LineError(line, `${message}; put a space before a comment, or the value in quotes`);
}

/** Returns the lines of a value that begins in `lines[at]`, from quote to quote. */
function quotedLines(start: string, lines: readonly string[], at: number): readonly string[] {
  const quote = start.charAt(0);
  const parts: string[] = [];
  for (let next = at; next < lines.length; next++) {
    const part = next === at ? start : (lines[next] as string);
    const end = part.indexOf(quote, next === at ? 1 : 0);
    parts.push(end === -1 ? part : part.slice(0, end + 1));
    if (end === -1) continue;
    if (BLANK_OR_COMMENT.test(part.slice(end + 1))) return parts;
    const message = `text follows the closing ${quote} in line ${next + 1}`;
    throw new LineError(at + 1, `${message}; enclose the value in quotes that it does not contain`);
  }
  throw new LineError(at + 1, `the value has no closing ${quote}`);
}

function checkUndisputed(source: string, line: number, { keepVariables }: ParseOptions): void {
  if (source.startsWith("'") || source.startsWith('`')) return;
  if (!keepVariables && /\$[{(A-Za-z_]/.test(source)) {
    const message = '$ may refer to a variable, and variables are not expanded';
    const option = 'or set keepVariables';
    throw new LineError(line, `${message}; ${USE_SINGLE_QUOTES}, ${option}`);
  }
  if (source.startsWith('"') && /\\[^nr]|^"[A-Za-z]:\\/.test(source)) {
    const message = 'a backslash in double quotes may be an escape or belong to the value';
    throw new LineError(line, `${message}; ${USE_SINGLE_QUOTES}`);
  }
}

export function print(values: ReadonlyMap<string, JsonValue>, warn: Warn): string {
  const lines = [...values].map(([name, given]) => {
    const refuse = (why: string) =>
      invalidArgument(
        `a .env file cannot hold the key ${quoted(name)}: ${why}. Export JSON or YAML`,
      );
    if (!NAME.test(name)) throw refuse('its name has other characters than A-Z, a-z, 0-9, _ . -');
    const json = jsonIn(given);
    if (json === undefined || typeof json === 'object') {
      throw refuse('its value is not a JSON string, number or boolean');
    }
    if (typeof json !== 'string') warn('numbers and booleans become text in a .env file', name);
    const value = String(json);
    const quoting = quoteValue(name, value);
    if ('why' in quoting) throw refuse(quoting.why);
    const trouble = shellTrouble(name, value);
    if (trouble !== undefined) warn(`a shell cannot read ${trouble}`, name);
    return `${name}=${quoting.source}`;
  });
  return lines.join('\n');
}
