// Checks that the entry points of the package export only the API. A folder that is an entry point
// lists its other names in an internal.ts.
import { posix } from 'node:path';
import ts from 'typescript';
import type { Finding } from './finding.ts';
import { lineOf, type Source, type Tree } from './tree.ts';

/** One name in an `import` or an `export … from`. */
interface PassedName {
  readonly statement: ts.ImportDeclaration | ts.ExportDeclaration;
  readonly name: string;
  /** The name that it has in `target`. */
  readonly original: string;
  readonly target: string;
}

type Sources = ReadonlyMap<string, Source>;

export function checkEntryPoints(tree: Tree): readonly Finding[] {
  const sources: Sources = new Map(tree.sources.map((source) => [source.path, source]));
  const { exports = {} } = JSON.parse(tree.texts.get('package.json') ?? '{}');
  return Object.keys(exports).flatMap((entry) => {
    const source = sources.get(posix.join('src', entry, 'index.ts'));
    if (source === undefined) return [];
    return namesIn(source)
      .filter((passed) => isInternal(passed, sources))
      .map((passed) => findingFor(source, passed));
  });
}

/** Follows the name to its declaration. A mark anywhere on the way counts. */
function isInternal({ original, statement, target }: PassedName, sources: Sources): boolean {
  if (hasTag(statement, 'internal') || target.endsWith('/internal.ts')) return true;
  const source = sources.get(target);
  if (source === undefined) return false;
  const next = namesIn(source).find(({ name }) => name === original);
  if (next !== undefined) return isInternal(next, sources);
  return source.ast.statements.some((each) => declares(each, original) && hasTag(each, 'internal'));
}

function namesIn({ ast, path }: Source): readonly PassedName[] {
  return ast.statements.flatMap((statement) => {
    if (!ts.isImportDeclaration(statement) && !ts.isExportDeclaration(statement)) return [];
    const { moduleSpecifier: from } = statement;
    const list = ts.isImportDeclaration(statement)
      ? statement.importClause?.namedBindings
      : statement.exportClause;
    if (!from || !ts.isStringLiteral(from) || !list || !('elements' in list)) return [];
    const target = posix.join(posix.dirname(path), from.text);
    return list.elements.map((element) => {
      const { name, propertyName = name } = element;
      return { statement, name: name.text, original: propertyName.text, target };
    });
  });
}

function declares(statement: ts.Statement, name: string): boolean {
  const declarations: readonly ts.Node[] = ts.isVariableStatement(statement)
    ? statement.declarationList.declarations
    : [statement];
  return declarations.some((each) => (each as ts.NamedDeclaration).name?.getText() === name);
}

function hasTag(node: ts.Node, tag: string): boolean {
  return ts.getJSDocTags(node).some(({ tagName }) => tagName.text === tag);
}

function findingFor(source: Source, { name, statement }: PassedName): Finding {
  const message = `${name} is internal: export it only from internal.ts`;
  return { path: source.path, line: lineOf(source, statement), rule: 'entry-point', message };
}
