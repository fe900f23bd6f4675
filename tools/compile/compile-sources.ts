// Compiles the repository's TypeScript into `.compiled`, file by file.
//
// The problem: Vitest translates each module on demand, and turns every imported name into a chain
// of getters. With 3,000 modules, that adds minutes to each run.
//
// The rule: Node.js loads the compiled modules itself. A module keeps the `import.meta.url` of its
// source, so it finds the same files, and is compiled again only when its source has changed.
import { hash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { transformSync } from 'rolldown/utils';

export const ROOT: string = fileURLToPath(new URL('../..', import.meta.url));

const COMPILED = '.compiled';
const FOLDERS = ['src', 'tools', 'examples', 'bench', 'test'];
const NOT_COMPILED = /\.(test-d|d)\.ts$/;

let isCurrent = false;

/** Returns the module for the absolute path of a source. The first call compiles all sources. */
export function compiledPathOf(source: string): string {
  if (!isCurrent) compileSources(ROOT);
  isCurrent = true;
  return join(ROOT, COMPILED, compiledName(relative(ROOT, source)));
}

/** Brings `.compiled` up to date. Several processes may do so at once. */
function compileSources(root: string): void {
  const target = join(root, COMPILED);
  const sources = [...listFiles(root, FOLDERS).filter(isCompiled), 'vitest.config.ts'];
  const wanted = new Set(sources.map(compiledName));
  for (const path of listFiles(target, FOLDERS)) {
    if (path.endsWith('.js') && !wanted.has(path)) fs.rmSync(join(target, path), { force: true });
  }
  const manifest = fs.readFileSync(join(root, 'package.json'), 'utf8');
  // With this manifest, compiled modules import each other as `coxswain` and `coxswain/…`.
  writeAtomically(join(target, 'package.json'), manifest.replaceAll('./dist/', './src/'));
  const { rolldown } = JSON.parse(manifest).devDependencies;
  const compiler = rolldown + hash('sha1', fs.readFileSync(new URL(import.meta.url)));
  for (const path of sources) compile(join(root, path), join(target, compiledName(path)), compiler);
}

function isCompiled(path: string): boolean {
  return path.endsWith('.ts') && !NOT_COMPILED.test(path);
}

function compiledName(path: string): string {
  return path.replace(/\.ts$/, '.js');
}

function compile(source: string, output: string, compiler: string): void {
  const text = fs.readFileSync(source, 'utf8');
  const stamp = `// ${hash('sha1', compiler + source + text)}`;
  if (fs.existsSync(output) && fs.readFileSync(output, 'utf8').includes(stamp)) return;
  const { code, errors, map } = transformSync(source, text, {
    target: 'node26',
    sourcemap: true,
    tsconfig: false,
    typescript: { onlyRemoveTypeImports: true, rewriteImportExtensions: true },
    define: {
      'import.meta.url': JSON.stringify(pathToFileURL(source).href),
      'import.meta.dirname': JSON.stringify(dirname(source)),
    },
  });
  if (errors.length > 0) throw errors[0];
  const mapBytes = Buffer.from(JSON.stringify({ ...map, sourcesContent: undefined }));
  const mapUrl = `data:application/json;base64,${mapBytes.toString('base64')}`;
  writeAtomically(output, `${code}\n${stamp}\n//# sourceMappingURL=${mapUrl}\n`);
}

function listFiles(root: string, folders: readonly string[]): readonly string[] {
  return folders.flatMap((folder) => {
    if (!fs.existsSync(join(root, folder))) return [];
    return fs.readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.name === 'node_modules') return [];
      return entry.isDirectory() ? listFiles(root, [path]) : [path];
    });
  });
}

function writeAtomically(path: string, text: string): void {
  const partial = `${path}.${process.pid}`;
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.writeFileSync(partial, text);
  fs.renameSync(partial, path);
}
