// Doc comments are what the API reference and editors show: each public name has a summary, and
// the examples compile.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { expect, test } from 'vitest';

const root = fileURLToPath(new URL('../..', import.meta.url));
const read = (path: string) => readFileSync(join(root, path), 'utf8');

/** Blocks without an import are fragments. */
function examplesIn(text: string): string[] {
  const blocks = text.matchAll(/^ *\* ```ts\n([\s\S]*?)^ *\* ```$/gm);
  const texts = [...blocks].map(([, lines = '']) => lines.replace(/^ *\* ?/gm, ''));
  return texts.filter((text) => text.startsWith('import '));
}

const config = ts.readJsonConfigFile(join(root, 'tsconfig.dev.json'), ts.sys.readFile);
const { options } = ts.parseJsonSourceFileConfigFileContent(config, ts.sys, root);
const entryPoints: string[] = JSON.parse(read('typedoc.json')).entryPoints;

/** Compiles programs that exist only in memory, with the paths by which examples find src. */
function compile(programs: ReadonlyMap<string, string>): string[] {
  const host = ts.createCompilerHost(options);
  host.readFile = (path) => programs.get(path) ?? ts.sys.readFile(path);
  const program = ts.createProgram([...programs.keys()], options, host);
  return [...programs.keys()].flatMap((path) => {
    const source = program.getSourceFile(path);
    return [...program.getSyntacticDiagnostics(source), ...program.getSemanticDiagnostics(source)]
      .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' '))
      .map((message) => `${path.slice(root.length)}: ${message}`);
  });
}

test.each(entryPoints)('the entry point %s opens with an example', (path) => {
  const [opening = ''] = /^\/\*\*[\s\S]*?\*\//.exec(read(path)) ?? [];
  expect(opening).toContain('@module coxswain');
  expect(examplesIn(opening)).not.toEqual([]);
});

test('every complete example in a doc comment compiles', () => {
  const programs = new Map<string, string>();
  for (const name of readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.ts')) continue;
    for (const [at, text] of examplesIn(read(join('src', name))).entries()) {
      programs.set(join(root, 'src', `${name}.example-${at}.ts`), text);
    }
  }
  const broken = "import { nothing } from 'coxswain';\nnothing();";
  programs.set(join(root, 'src', 'broken.ts'), broken);
  expect(programs.size).toBeGreaterThan(15);
  expect(compile(programs)).toEqual([expect.stringMatching(/^src.broken\.ts: .*'nothing'/)]);
});

test('every exported name has a summary, or is marked as internal', () => {
  const paths = entryPoints.map((path) => join(root, path));
  const program = ts.createProgram(paths, options);
  const checker = program.getTypeChecker();
  const isMarked = ({ declarations: [specifier] }) =>
    ts.getJSDocTags(specifier.parent.parent).some(({ tagName }) => tagName.text === 'internal');
  const exported = paths
    .flatMap((path) =>
      checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(path))),
    )
    .filter((alias) => !isMarked(alias))
    .map((alias) => checker.getAliasedSymbol(alias));
  const undocumented = exported.filter(
    (symbol) =>
      symbol.getDocumentationComment(checker).length === 0 &&
      !symbol.getJsDocTags().some(({ name }) => name === 'internal'),
  );
  expect(exported.length).toBeGreaterThan(800);
  expect(undocumented.map(({ name }) => name)).toEqual([]);
});
