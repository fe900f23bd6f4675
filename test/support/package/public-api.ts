// The entry points of the library, as the compiler sees them.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { REPOSITORY } from '../gates/temp-package.ts';

const { exports } = JSON.parse(readFileSync(join(REPOSITORY, 'package.json'), 'utf8'));
const fileOf = (entry: string) => join(REPOSITORY, 'src', entry, 'index.ts');

/** `.`, `./cluster` and so on. */
export const ENTRIES = Object.keys(exports).filter((entry) => !entry.endsWith('.json'));

const program = ts.createProgram(ENTRIES.map(fileOf), {
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ESNext,
  allowImportingTsExtensions: true,
  noEmit: true,
});

export const checker = program.getTypeChecker();

export const resolved = (symbol: ts.Symbol) =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;

/** Returns nothing for an entry point that does not exist. */
export function exportsOf(entry: string): readonly ts.Symbol[] {
  const file = ENTRIES.includes(entry) ? program.getSourceFile(fileOf(entry)) : undefined;
  const module = file && checker.getSymbolAtLocation(file);
  return module === undefined ? [] : checker.getExportsOfModule(module);
}

const hasInternalTag = (node: ts.Node) =>
  ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');

/** An export is also internal if its whole `export { … }` is. */
export const isInternal = (node: ts.Node): boolean =>
  hasInternalTag(node) || (ts.isExportSpecifier(node) && hasInternalTag(node.parent.parent));

export const isPublic = (exported: ts.Symbol) =>
  ![exported, resolved(exported)].some(({ declarations = [] }) => declarations.some(isInternal));
