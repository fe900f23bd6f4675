// People search the guides for the message that they see, so each quote must occur in the source.
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

/** Node.js and other tools print these. */
const FOREIGN = [
  'connect ECONNREFUSED',
  'SyntaxError: Unexpected identifier',
  'Must use import to load ES Module',
  'TextDecoder is not defined',
  'next build',
  'Failed to collect page data',
];
/** The parts of a quote that stand for a value: an ellipsis, a quoted name, or a member's id. */
const VALUE = /…|'\w+'|\b[bc]\b|\ba(?= at |$)/;
/** The source builds some messages from two strings, of which the first ends in these words. */
const SEAM =
  /(?<=^accepted:|^this process already has|^the (?:log store|state machine|event loop)) /;
const TABLE_OF_MESSAGES =
  /^\| (?:message|reason|code and message|code \| cause|the member logs)\b.*\n((?:\|.*\n)+)/gm;
const QUOTE_IN_PROSE = /\blogs?(?: the warning)?\s`([^`]+)`/g;

function readAll(directory: string, ending: string): string {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(ending))
    .map((name) => readFileSync(`${directory}/${name}`, 'utf8'))
    .join('\n');
}

function quotesIn(text: string): string[] {
  const cells = [...text.matchAll(TABLE_OF_MESSAGES)].flatMap(([, rows]) =>
    rows.match(/^\|[^|]+/gm),
  );
  const matches = [...cells.join().matchAll(/`([^`]+)`/g), ...text.matchAll(QUOTE_IN_PROSE)];
  return matches.map(([, quote]) => quote).filter((quote) => quote.includes(' '));
}

/** The source without its comments, and with concatenated strings joined. */
const source = readAll('src', '.ts')
  .replace(/^ *(?:\/\/|\/?\*).*/gm, '')
  .replace(/['"`] \+\s+['"`]/g, '');

const isInSource = (quote: string) =>
  quote
    .split(VALUE)
    .flatMap((part) => part.split(SEAM))
    .every((part) => source.includes(part.trim()));

test('every message that a guide quotes occurs in the source', () => {
  const quotes = quotesIn(readAll('docs/guide', '.md'));
  expect(quotes.length).toBeGreaterThan(50);
  expect(quotes.filter((quote) => !FOREIGN.includes(quote) && !isInSource(quote))).toEqual([]);
});

test('an outdated quote is noticed', () => {
  expect(isInSource('this process already has the folder')).toBe(false);
});
