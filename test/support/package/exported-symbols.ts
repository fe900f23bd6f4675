// What the compiler knows about the exports of an entry point.
import ts from 'typescript';

/** Follows an export or an import to the declaration behind it. */
export const resolved = (checker: ts.TypeChecker, symbol: ts.Symbol) =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;

const hasInternalTag = (node: ts.Node) =>
  ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');

/** An export is also internal if its whole `export { … }` is. */
export const isInternal = (node: ts.Node): boolean =>
  hasInternalTag(node) || (ts.isExportSpecifier(node) && hasInternalTag(node.parent.parent));

export const isPublic = (checker: ts.TypeChecker, exported: ts.Symbol) =>
  ![exported, resolved(checker, exported)].some(({ declarations }) =>
    declarations?.some(isInternal),
  );
