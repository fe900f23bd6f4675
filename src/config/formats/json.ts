// JSON with comments. `JSON.parse` would round long numbers and keep the last of two equal names.
import { printParseErrorCode, visit } from 'jsonc-parser';
import type { JsonValue } from '../../versions/index.ts';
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

export function parse(text: string): FileDocument[] {
  let root: Tree = emptyMap();
  let field = { name: '', line: 0 };
  const open: (TreeList | TreeMap)[] = [];
  const add = (tree: Tree): void => {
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

export function print(values: ReadonlyMap<string, JsonValue>): string {
  return JSON.stringify(Object.fromEntries(values), undefined, 2).slice(2, -2);
}

export const NESTING: Nesting = {
  field: (name, value) => print(new Map([[name, value]])),
  open: (name) => `  ${JSON.stringify(name)}: {`,
  close: '  }',
};
