// JSON with comments. `JSON.parse` would round long numbers and keep the last of two equal names.
import { printParseErrorCode, visit } from 'jsonc-parser';
import type { JsonValue } from '../../versions/index.ts';
import { countOf, type HeapGuard } from '../heap-guard.ts';
import {
  addField,
  checkDepth,
  emptyMap,
  exactNumber,
  type FileDocument,
  LineError,
  leafOf,
  type Tree,
  type TreeLeaf,
  type TreeList,
  type TreeMap,
} from '../tree.ts';
import type { FileFrame, Nesting } from './format.ts';

export const FRAME: FileFrame = { start: '{\n', between: ',\n', end: '\n}\n', empty: '{}\n' };
/** The parser builds a token from one piece for each escape, space or tab. */
const PIECE_BYTES = 64;

export function parse(text: string, heap: HeapGuard): FileDocument[] {
  heap.reserve((countOf('\\', text) + longestBlankRun(text)) * PIECE_BYTES);
  let root: Tree = emptyMap();
  let field = { name: '', line: 0 };
  const open: (TreeList | TreeMap)[] = [];
  const add = (tree: Tree): void => {
    heap.step();
    const parent = open.at(-1);
    if (parent === undefined) root = tree;
    else if (parent.kind === 'list') parent.items.push(tree);
    else addField(parent, field.name, { line: field.line, tree });
  };
  const begin = (tree: TreeList | TreeMap, line: number): void => {
    add(tree);
    checkDepth(open.push(tree), line);
  };
  // The parser counts lines and columns from 0.
  visit(
    text,
    {
      onObjectBegin: (_offset, _length, row) => begin(emptyMap(), row + 1),
      onArrayBegin: (_offset, _length, row) => begin({ kind: 'list', items: [] }, row + 1),
      onObjectEnd: () => void open.pop(),
      onArrayEnd: () => void open.pop(),
      onObjectProperty: (name, _offset, _length, row) => {
        field = { name, line: row + 1 };
      },
      onLiteralValue: (value: TreeLeaf['value'], offset, length, row) => {
        const source = text.slice(offset, offset + length);
        if (typeof value === 'number') exactNumber(source, row + 1);
        add(leafOf(value, source));
      },
      onError: (code, offset, _length, row, column) => {
        const word = /^-?(NaN|Infinity)\b/.exec(text.slice(offset, offset + 10))?.[0];
        if (word) throw new LineError(row + 1, `JSON has no number ${word}; put it in quotes`);
        const words = printParseErrorCode(code).replace(/\B[A-Z]/g, ' $&');
        throw new LineError(
          row + 1,
          `invalid JSON at column ${column + 1}: ${words.toLowerCase()}`,
        );
      },
    },
    { allowEmptyContent: true, allowTrailingComma: true },
  );
  return [{ line: 1, tree: root }];
}

/** The longest run of spaces and tabs between tokens. In strings and comments they cost nothing. */
function longestBlankRun(text: string): number {
  let longest = 0;
  for (let at = 0, run = 0; at < text.length; at++) {
    const sign = text[at];
    run = sign === ' ' || sign === '\t' ? run + 1 : 0;
    if (run > longest) longest = run;
    if (sign === '"' || sign === '/') at = endOfToken(text, at);
  }
  return longest;
}

/** The position of the last character of the string or comment that begins at `start`. */
function endOfToken(text: string, start: number): number {
  if (text.startsWith('/*', start)) return text.indexOf('*/', start + 2) + 1 || text.length;
  const isString = text[start] === '"';
  let at = start + 1;
  for (; at < text.length && text[at] !== '\n' && text[at] !== '\r'; at++) {
    if (isString && text[at] === '"') break;
    if (isString && text[at] === '\\') at++;
  }
  return at;
}

export function print(values: ReadonlyMap<string, JsonValue>): string {
  return JSON.stringify(Object.fromEntries(values), undefined, 2).slice(2, -2);
}

export const NESTING: Nesting = {
  field: (name, value) => print(new Map([[name, value]])),
  open: (name) => `  ${JSON.stringify(name)}: {`,
  close: '  }',
};
