// Reads a repository once: every path, every text, every TypeScript file as a syntax tree, and
// every page. It checks nothing, so each check is a function from this tree to findings.
import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';

export interface Source {
  readonly path: string;
  readonly text: string;
  readonly lines: readonly string[];
  readonly ast: ts.SourceFile;
}

export interface Page {
  readonly path: string;
  readonly lines: readonly string[];
}

export interface Tree {
  /** Every file and folder, relative to the root, with `/` between the names. */
  readonly paths: ReadonlySet<string>;
  /** Every file that is neither binary nor generated, by its path. */
  readonly texts: ReadonlyMap<string, string>;
  readonly sources: readonly Source[];
  readonly pages: readonly Page[];
  /** The names of package.json's scripts. */
  readonly scripts: ReadonlySet<string>;
}

export const CODE_FOLDERS: readonly string[] = ['src', 'tools', 'examples', 'bench'];
export const SOURCE_FOLDERS: readonly string[] = [...CODE_FOLDERS, 'test'];

const SKIPPED = new Set(['node_modules', '.git', '.compiled', 'dist', 'coverage']);
const ROOT_PAGES = new Set([
  'README.md',
  'ARCHITECTURE.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'bench/README.md',
]);

export function readTree(root: string): Tree {
  const paths = listPaths(root, '');
  const texts = paths
    .filter((path) => !path.startsWith('docs/api/') && lstatSync(join(root, path)).isFile())
    .map((path) => [path, readText(root, path)] as const);
  return {
    paths: new Set(paths),
    texts: new Map(texts.filter(([, text]) => !text.includes('\0'))),
    sources: texts.filter(([path]) => isSource(path)).map((file) => parseSource(...file)),
    pages: texts
      .filter(([path]) => isPage(path))
      .map(([path, text]) => ({ path, lines: splitLines(text) })),
    scripts: readScripts(root),
  };
}

/** The syntax tree is built at its first use, since some readers need only a few files. */
function parseSource(path: string, text: string): Source {
  let ast: ts.SourceFile | undefined;
  return {
    path,
    text,
    lines: splitLines(text),
    get ast() {
      ast ??= ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
      return ast;
    },
  };
}

/** The line, from 1, on which a node starts. The comment above it does not count. */
export function lineOf(source: Source, node: ts.Node): number {
  return source.ast.getLineAndCharacterOfPosition(node.getStart(source.ast)).line + 1;
}

export function visitNodes(node: ts.Node, visit: (node: ts.Node) => void): void {
  visit(node);
  ts.forEachChild(node, (child) => visitNodes(child, visit));
}

export function isInside(path: string, folders: readonly string[]): boolean {
  return folders.some((folder) => path.startsWith(`${folder}/`));
}

function isSource(path: string): boolean {
  return path.endsWith('.ts') && isInside(path, SOURCE_FOLDERS);
}

function isPage(path: string): boolean {
  return ROOT_PAGES.has(path) || /^(docs|src|tools)\/.*\.md$/.test(path);
}

function listPaths(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter((entry) => !SKIPPED.has(entry.name))
    .flatMap((entry) => {
      const path = folder === '' ? entry.name : `${folder}/${entry.name}`;
      return entry.isDirectory() ? [path, ...listPaths(root, path)] : [path];
    });
}

function readText(root: string, path: string): string {
  return readFileSync(join(root, path), 'utf8');
}

function splitLines(text: string): readonly string[] {
  return text.replace(/\r?\n$/, '').split(/\r?\n/);
}

function readScripts(root: string): ReadonlySet<string> {
  if (!existsSync(join(root, 'package.json'))) return new Set();
  const manifest: { readonly scripts?: object } = JSON.parse(readText(root, 'package.json'));
  return new Set(Object.keys(manifest.scripts ?? {}));
}
