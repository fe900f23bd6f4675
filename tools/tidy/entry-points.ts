// Checks that the entry points of the package export only the API. A folder that is an entry point
// lists its other names in an internal.ts. Those that a release has exported by mistake stay in the
// index.ts, marked as deprecated, and the library itself does not import them from there.
import { posix } from 'node:path';
import ts from 'typescript';
import type { Finding } from './finding.ts';
import { lineOf, type Source, type Tree } from './tree.ts';

/** Each line begins with an entry point and a name. */
const RELEASED_NAMES = 'test/released/905ca93-names.txt';

/** One name in an `import` or an `export … from`. */
interface PassedName {
  readonly statement: ts.ImportDeclaration | ts.ExportDeclaration;
  readonly name: string;
  /** Editors see only a mark on the name itself, and not one on its statement. */
  readonly isDeprecated: boolean;
  /** The name that it has in `target`. */
  readonly original: string;
  readonly target: string;
}

type Sources = ReadonlyMap<string, Source>;

export function checkEntryPoints(tree: Tree): readonly Finding[] {
  const sources: Sources = new Map(tree.sources.map((source) => [source.path, source]));
  const { exports = {} } = JSON.parse(tree.texts.get('package.json') ?? '{}');
  const lines = tree.texts.get(RELEASED_NAMES)?.split('\n') ?? [];
  const released = new Set(lines.map((line) => line.split(' ', 2).join(' ')));
  const deprecated = new Set<string>();
  const ofEntries = Object.keys(exports).flatMap((entry) => {
    const source = sources.get(posix.join('src', entry, 'index.ts'));
    if (source === undefined) return [];
    return namesIn(source).flatMap((passed) => {
      const { isDeprecated, name } = passed;
      if (!isInternal(passed, sources)) return [];
      if (!released.has(`${entry} ${name}`)) {
        return found(source, passed, `${name} is internal: export it only from internal.ts`);
      }
      deprecated.add(`${source.path} ${name}`);
      return isDeprecated ? [] : found(source, passed, `deprecate ${name}`);
    });
  });
  const ofImports = tree.sources
    .filter(({ path }) => path.startsWith('src/'))
    .flatMap((source) =>
      namesIn(source)
        .filter(({ original, target }) => deprecated.has(`${target} ${original}`))
        .map((passed) => found(source, passed, `import ${passed.original} from internal.ts`)),
    );
  return [...ofEntries, ...ofImports];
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
      const isDeprecated = element.getFullText().includes('@deprecated');
      return { statement, isDeprecated, name: name.text, original: propertyName.text, target };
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

function found(source: Source, { statement }: PassedName, message: string): Finding {
  return { path: source.path, line: lineOf(source, statement), rule: 'entry-point', message };
}
