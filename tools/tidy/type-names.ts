// Refuses two types of the same name in src, so that a search for a name finds one thing.
import ts from 'typescript';
import type { Finding } from './finding.ts';
import { lineOf, type Tree } from './tree.ts';

export function checkTypeNames(tree: Tree): readonly Finding[] {
  const firstPaths = new Map<string, string>();
  const findings: Finding[] = [];
  for (const source of tree.sources.filter(({ path }) => path.startsWith('src/'))) {
    const { path } = source;
    for (const statement of source.ast.statements) {
      const name = typeNameOf(statement);
      if (name === undefined) continue;
      const first = firstPaths.get(name) ?? path;
      firstPaths.set(name, first);
      if (first === path) continue;
      const message = `${name} is also declared in ${first}: give one a more specific name`;
      findings.push({ path, line: lineOf(source, statement), rule: 'type-name', message });
    }
  }
  return findings;
}

function typeNameOf(statement: ts.Statement): string | undefined {
  const isType =
    ts.isInterfaceDeclaration(statement) ||
    ts.isTypeAliasDeclaration(statement) ||
    ts.isClassDeclaration(statement);
  return isType ? statement.name?.text : undefined;
}
