// With `declaration: true`, TypeScript writes the inferred type of each export of a host. It can
// spell out a type alias that is private to its file. Every other type must have a name in one of
// the entry points, or the host does not compile.
import ts from 'typescript';
import { expect, test } from 'vitest';
import {
  checker,
  ENTRIES,
  exportsOf,
  isInternal,
  isPublic,
  resolved,
} from '../support/package/public-api.ts';

const hasModifier = (node: ts.Node, flags: ts.ModifierFlags) =>
  (ts.getCombinedModifierFlags(node as ts.Declaration) & flags) !== 0;

/** Whether a host can get a value whose type is written in this node. */
function isVisible(node: ts.Node): boolean {
  if (ts.isBlock(node) || ts.isConstructorDeclaration(node) || isInternal(node)) return false;
  if (ts.isCallExpression(node) || ts.isNewExpression(node) || ts.isAsExpression(node))
    return false;
  if (!ts.isClassElement(node)) return true;
  const isHashPrivate = node.name !== undefined && ts.isPrivateIdentifier(node.name);
  return !isHashPrivate && !hasModifier(node, ts.ModifierFlags.NonPublicAccessibilityModifier);
}

/** Returns the types of the library that the declarations of `roots` lead to. */
function typesReachedFrom(roots: readonly ts.Symbol[]): readonly ts.Symbol[] {
  const [seen, referenced] = [new Set(roots), new Set<ts.Symbol>()];
  const visit = (node: ts.Node) => {
    if (!isVisible(node)) return;
    const isBase = ts.isExpressionWithTypeArguments(node);
    const name = isBase ? node.expression : ts.isTypeReferenceNode(node) && node.typeName;
    const alias = name ? checker.getSymbolAtLocation(name) : undefined;
    const symbol = alias && resolved(alias);
    const file = symbol?.declarations?.[0]?.getSourceFile();
    if (file && !file.isDeclarationFile && !(symbol.flags & ts.SymbolFlags.TypeParameter)) {
      seen.add(symbol);
      if (!isBase) referenced.add(symbol);
    }
    ts.forEachChild(node, visit);
  };
  for (const { declarations = [] } of seen) declarations.forEach(visit);
  return [...referenced];
}

const isPrivateAlias = ({ declarations = [] }: ts.Symbol) =>
  declarations.every(
    (node) => ts.isTypeAliasDeclaration(node) && !hasModifier(node, ts.ModifierFlags.Export),
  );

function unnameableTypes(exported: readonly ts.Symbol[]): readonly string[] {
  const named = new Set(exported.map(resolved));
  return typesReachedFrom(exported.filter(isPublic).map(resolved))
    .filter((symbol) => !named.has(symbol) && !isPrivateAlias(symbol))
    .map(({ name }) => name);
}

test('every type that a public declaration leads to has a name in an entry point', () => {
  expect(unnameableTypes(ENTRIES.flatMap(exportsOf))).toEqual([]);
});

test('a type that is missing in the entry points is noticed', () => {
  const exported = ENTRIES.flatMap(exportsOf).filter(({ name }) => name !== 'MessageTypes');
  expect(unnameableTypes(exported)).toEqual(['MessageTypes']);
});
