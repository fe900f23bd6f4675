// The package as a host gets it: what is in the tarball, what can be imported, what compiles.
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import ts from 'typescript';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freeAddress } from '../support/open-cluster/members.ts';
import {
  declaredPackages,
  type Packed,
  packPackage,
  runFirstExample,
  subpathsOf,
} from '../support/package/packed.ts';
import { unnameableTypes } from '../support/package/unnameable-types.ts';

const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));
const TSX = createRequire(import.meta.url).resolve('tsx');
const MEMBER_ADDRESS = await freeAddress();
/** A busy machine takes long to build. */
const PATIENCE_MS = 240_000;
const HOSTS = ['host.mts', 'host.cts'];
/** Stores a text on disk, and reads it again. */
const PROGRAM = `
import { mkdtempSync } from 'node:fs';
import { KvClient } from 'coxswain/kv';
import { LevelVersionStore } from 'coxswain/level';

async function main() {
  const store = await LevelVersionStore.open(mkdtempSync('store-'));
  const notes = new KvClient({ proposer: store, namespace: 'notes' });
  await notes.set('hello', '\\uFEFFworld');
  const { content } = await notes.get('hello');
  console.log(JSON.stringify(content));
  await store.close();
}
main();
`;

let packed: Packed;

beforeAll(() => {
  packed = packPackage();
}, PATIENCE_MS);

afterAll(() => {
  rmSync(packed.folder, { recursive: true, force: true });
});

function readPacked(path: string): string {
  return readFileSync(join(packed.root, path), 'utf8');
}

function listPacked(pattern: RegExp): readonly string[] {
  return packed.paths.filter((path) => pattern.test(path));
}

/** Runs a script in the host's folder; what it prints is JSON. */
function runInHost<T>(name: string, code: string): T {
  writeFileSync(join(packed.host, name), code);
  const args = ['--no-warnings', name];
  return JSON.parse(execFileSync('node', args, { cwd: packed.host, encoding: 'utf8' }));
}

type Names = Readonly<Record<string, readonly string[]>>;

function namesByImport(): Names {
  const code = subpathsOf(packed.manifest).map(
    (subpath) => `names['${subpath}'] = Object.keys(await import('coxswain${subpath}'));`,
  );
  const print = 'console.log(JSON.stringify(names));';
  return runInHost('names.mjs', ['const names = {};', ...code, print].join('\n'));
}

function namesByRequire(): Names {
  const code = subpathsOf(packed.manifest).map(
    (subpath) => `names['${subpath}'] = Object.keys(require('coxswain${subpath}'));`,
  );
  const print = 'console.log(JSON.stringify(names));';
  return runInHost('names.cjs', ['const names = {};', ...code, print].join('\n'));
}

describe('the tarball', () => {
  it('holds what `files` names, the README and the licence, and nothing else', () => {
    const folders = new Set(packed.paths.map((path) => path.split('/')[0]));
    const files = packed.manifest.files
      .filter((name) => !name.startsWith('!'))
      .map((name) => name.split('/')[0]);
    expect(listPacked(/^bench\//)).toEqual(['bench/README.md']);
    expect([...folders].sort()).toEqual(
      [...new Set([...files, 'LICENSE', 'README.md', 'package.json'])].sort(),
    );
  });

  it('has a file behind every export', () => {
    const targets = Object.values(packed.manifest.exports).flatMap((entry) =>
      typeof entry === 'string' ? [entry] : Object.values(entry),
    );
    expect(targets.filter((target) => !existsSync(join(packed.root, target)))).toEqual([]);
    expect(subpathsOf(packed.manifest)).toContain('');
  });

  it('has its code and its declarations in a few hundred files, without the sources', () => {
    expect(listPacked(/^src\/|\.d\.ts\.map$/)).toEqual([]);
    expect(listPacked(/^dist\//).length).toBeLessThan(400);
  });

  it('keeps the doc comments of declarations and entry points', () => {
    const declarations = listPacked(/^dist\/types\//).map(readPacked);
    expect(declarations.join('')).toMatch(/\*\/\ndeclare class RaftNode\b/);
    expect(readPacked('dist/kv/index.d.ts')).toContain('@module coxswain/kv');
  });

  it('has every file that an example imports', () => {
    const targets = listPacked(/^examples\/.*\.ts$/).flatMap((file) =>
      [...readPacked(file).matchAll(/'(\.\.?\/[^']+\.ts)'/g)].map(([, path = '']) =>
        join(dirname(file), path),
      ),
    );
    expect(targets).toContain('examples/01-memory-cluster/config-machine.ts');
    expect(targets.filter((path) => !packed.paths.includes(path))).toEqual([]);
  });

  it('has the page of the inspector, with the notice of what is bundled in it', () => {
    expect(readPacked('dist/chunks/read-page-file.js')).toContain(
      'SPDX-License-Identifier: BSD-3-Clause',
    );
  });

  it('has no import.meta, which Jest cannot load and bundlers lead astray', () => {
    // No module imports the example.
    const files = listPacked(/^dist\/(?!example\/).*\.js$/);
    expect(files.filter((path) => readPacked(path).includes('import.meta'))).toEqual([]);
  });

  it('has every file that a page links to', () => {
    const targets = listPacked(/\.md$/).flatMap((page) =>
      [...readPacked(page).matchAll(/\]\(([\w./-]+)[#)]/g)].map(([, link = '']) =>
        join(dirname(page), link),
      ),
    );
    expect(targets).toContain('docs/guide/platforms.md');
    expect(targets.filter((path) => !existsSync(join(packed.root, path)))).toEqual([]);
  });

  it('imports only what package.json declares', () => {
    const declared = declaredPackages(packed.manifest);
    const undeclared = listPacked(/^dist\/.*\.(js|d\.ts)$/).flatMap((path) =>
      ts
        .preProcessFile(readPacked(path))
        .importedFiles.map(({ fileName }) => fileName)
        .filter((name) => !name.startsWith('.') && !isBuiltin(name))
        .filter((name) => !declared.some((known) => name === known || name.startsWith(`${known}/`)))
        .map((name) => `${path}: ${name}`),
    );
    expect(undeclared).toEqual([]);
  });

  it('names no path of the machine it was built on', () => {
    const paths = [
      packed.folder,
      packed.built,
      REPOSITORY,
      `${homedir()}/`,
      'file://',
      'node_modules/',
    ];
    const found = listPacked(/^dist\//).flatMap((file) => {
      const text = readPacked(file);
      return paths.filter((path) => text.includes(path)).map((path) => `${file}: ${path}`);
    });
    expect(found).toEqual([]);
  });

  it('leads from each map to the paths of sources in the repository', () => {
    const maps = listPacked(/\.map$/);
    expect(maps.length).toBeGreaterThan(0);
    for (const path of maps) {
      const map: { readonly sources: string[]; readonly sourceRoot?: string } = JSON.parse(
        readPacked(path),
      );
      expect(map.sourceRoot ?? '').toBe('');
      const sources = map.sources.map((source) => join(dirname(path), source));
      expect(sources.filter((source) => !existsSync(join(packed.built, source)))).toEqual([]);
    }
  });
});

describe('a host', () => {
  it('runs the first example of the README', () => {
    expect(runFirstExample(packed.host)).toBe('Anna\n');
  });

  it('imports every subpath and finds values there', () => {
    const names = namesByImport();
    expect(Object.keys(names)).toEqual(subpathsOf(packed.manifest));
    expect(Object.keys(names).filter((subpath) => names[subpath]?.length === 0)).toEqual([]);
    expect(Object.values(names).flat()).not.toContain('default');
  });

  it('gets the same names with require', () => {
    expect(namesByRequire()).toEqual(namesByImport());
  });

  it('gets errors of one class from every entry point, with stack traces that lead to src', () => {
    const code = `
      import { CoxswainError, RaftNode } from 'coxswain';
      import { KvMachine } from 'coxswain/kv';
      const error = await KvMachine.create({ keepVersions: 0 }).catch((error) => error);
      const [, file, line] = /(src.*):(\\d+):\\d+/.exec(error.stack);
      console.log(JSON.stringify([error instanceof CoxswainError, RaftNode.name, file, line]));`;
    writeFileSync(join(packed.host, 'stack.mjs'), code);
    const printed = execFileSync('node', ['--enable-source-maps', 'stack.mjs'], {
      cwd: packed.host,
      encoding: 'utf8',
    });
    const [isSameClass, name, file, line] = JSON.parse(printed);
    expect([isSameClass, name]).toEqual([true, 'RaftNode']);
    expect(readFileSync(join(packed.built, file), 'utf8').split('\n')[line - 1]).toContain(
      "new CoxswainError('ERR_INVALID_OPTION'",
    );
  });

  it('gets the version of the package from the command', () => {
    const command = join(packed.root, 'dist/cli/main.js');
    const printed = execFileSync('node', [command, '--version'], { encoding: 'utf8' });
    expect(printed).toBe(`${JSON.parse(readPacked('package.json')).version}\n`);
  });

  it('runs the in-memory example with the command that the README names', () => {
    expect(readPacked('README.md')).toContain('npx coxswain example');
    const args = [join(packed.root, 'dist/cli/main.js'), 'example', '--members', '5'];
    const printed = execFileSync('node', args, { cwd: packed.folder, encoding: 'utf8' });
    expect(printed).toContain('5 members');
    expect(printed).toContain('one leader lost, nothing acknowledged with it');
  });

  it(
    'runs the example of two clusters with their own sync parts',
    () => {
      // Node.js strips no types inside `node_modules`, so a user copies the examples out.
      cpSync(join(packed.root, 'examples'), join(packed.host, 'examples'), { recursive: true });
      writeFileSync(join(packed.host, 'examples/package.json'), '{"type":"module"}');
      const args = ['--import', pathToFileURL(TSX).href, 'examples/26-sync-parts/main.ts'];
      const printed = execFileSync('node', args, { cwd: packed.host, encoding: 'utf8' });
      expect(printed).toContain('eu still has the buyers ann');
    },
    PATIENCE_MS,
  );

  it('reads the manifest', () => {
    const code = "console.log(JSON.stringify(require('coxswain/package.json').name));";
    expect(runInHost('manifest.cjs', code)).toBe('coxswain');
  });

  it('cannot reach what is not exported', () => {
    const code =
      "import('coxswain/dist/errors.js').catch((e) => console.log(JSON.stringify(e.code)));";
    expect(runInHost('deep.mjs', code)).toBe('ERR_PACKAGE_PATH_NOT_EXPORTED');
  });

  it('compiles against the types: modules and CommonJS', () => {
    const values = namesByImport();
    const uses = subpathsOf(packed.manifest).map((subpath, index) => [
      `import * as part${index} from 'coxswain${subpath}';`,
      // The declarations have exactly the values that exist at run time.
      `export const names${index}: Record<keyof typeof part${index}, 0> = {`,
      ...values[subpath].map((name) => `${name}: 0,`),
      '};',
      `// @ts-${'expect'}-error: a part typed any would have this name too`,
      `void part${index}.noSuchName;`,
    ]);
    for (const name of HOSTS) writeFileSync(join(packed.host, name), uses.flat().join('\n'));
    const compilerOptions = {
      target: 'es2022',
      lib: ['es2023'],
      module: 'nodenext',
      types: ['node'],
      strict: true,
      exactOptionalPropertyTypes: true,
      allowImportingTsExtensions: true,
      skipLibCheck: false,
      noEmit: true,
    };
    const files = HOSTS;
    writeFileSync(join(packed.host, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
    // OpenFeature's own declarations have this error beside the types of Node.js 26.
    const foreign = /^node_modules\/@openfeature\/.* 'EventMap<\[never\]>'\.\n( .*\n)*/;
    expect(compileHost().replace(foreign, '')).toBe('');
  });

  it('exports machines, clusters and clients with `declaration: true`', () => {
    const files = ['exported'].map((name) => {
      const source = join(REPOSITORY, `test/types/${name}.test-d.ts`);
      copyFileSync(source, join(packed.host, `${name}.mts`));
      return `${name}.mts`;
    });
    const compilerOptions = {
      target: 'es2022',
      module: 'nodenext',
      types: ['node'],
      strict: true,
      skipLibCheck: true,
      declaration: true,
      emitDeclarationOnly: true,
      outDir: 'declarations',
    };
    writeFileSync(join(packed.host, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
    expect(compileHost()).toBe('');
    const written = readFileSync(join(packed.host, 'declarations/exported.d.mts'), 'utf8');
    expect(written).toContain('const Theatre: import("coxswain").DefinedMachine<');
  });

  it('can name every type that it meets, whichever single entry point it imports', () => {
    const dist = join(packed.root, 'dist');
    expect(unnameableTypes(dist, subpathsOf(packed.manifest))).toEqual([]);
    expect(unnameableTypes(dist, ['/cluster'])).toContain('/cluster RaftNode');
  });

  it('finds the same types with `moduleResolution: node`, which does not know `exports`', () => {
    const options = { moduleResolution: ts.ModuleResolutionKind.Node10 };
    const from = join(packed.host, 'host.ts');
    const found = subpathsOf(packed.manifest).map((subpath) => {
      const { resolvedModule } = ts.resolveModuleName(`coxswain${subpath}`, from, options, ts.sys);
      return resolvedModule?.resolvedFileName.slice(packed.root.length);
    });
    expect(found).toEqual(
      subpathsOf(packed.manifest).map((subpath) => `/dist${subpath}/index.d.ts`),
    );
  });
});

const ownFilesOf = (urls: readonly string[]) =>
  urls.flatMap((url) => /\/coxswain\/(dist\/.*)/.exec(url)?.[1] ?? []);
const packagesOf = (urls: readonly string[]) =>
  new Set(urls.flatMap((url) => /.*\/node_modules\/([^/]+)/.exec(url)?.[1] ?? []));
const sourcesOf = (urls: readonly string[]) =>
  ownFilesOf(urls)
    .filter((path) => packed.paths.includes(`${path}.map`))
    .flatMap((path): string[] => JSON.parse(readPacked(`${path}.map`)).sources);

describe('the start of the command line', () => {
  /** Prints the URL of each script that a command has loaded. Its server refuses every call. */
  const startOf = (args: readonly string[]) => `
    import { createServer } from 'node:http';
    import { Session } from 'node:inspector';
    const server = createServer((_, response) => response.writeHead(401).end());
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    let requests = 0;
    server.on('request', () => requests++);
    process.env.COXSWAIN_URLS = 'http://127.0.0.1:' + server.address().port;
    const { write } = process.stdout;
    process.stdout.write = process.stderr.write = () => true;
    process.argv.push(...${JSON.stringify(args)});
    await import('./node_modules/coxswain/dist/cli/main.js');
    process.stdout.write = write;
    process.exitCode = 0;
    server.close().closeAllConnections();
    const [session, urls] = [new Session(), []];
    session.connect();
    session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url));
    session.post('Debugger.enable');
    console.log(JSON.stringify({ requests, urls }));`;
  const OF_A_MEMBER =
    /src.(backups|disk|file|tcp|cluster.member|node.raft-node|machines.recorder)\b/;

  it.each(['--help', 'get app/a --timeout 1'])('loads no code of a member for %s', (line) => {
    type Loaded = { requests: number; urls: string[] };
    const { requests, urls } = runInHost<Loaded>('command.mjs', startOf(line.split(' ')));
    expect(requests > 0).toBe(line !== '--help');
    expect(sourcesOf(urls)).toContain('../../src/cli/run.ts');
    expect(sourcesOf(urls).filter((path) => OF_A_MEMBER.test(path))).toEqual([]);
    expect(packagesOf(urls)).toEqual(new Set(['coxswain', 'xxhash-wasm']));
  });
});

describe('the start of a member', () => {
  /** Prints the URL of each script that the command line, a member and a write have loaded. */
  const START = `
    import { mkdtempSync } from 'node:fs';
    import { Session } from 'node:inspector';
    const { write } = process.stdout;
    process.stdout.write = () => true;
    process.argv.push('--help');
    await import('./node_modules/coxswain/dist/cli/main.js');
    process.stdout.write = write;
    const { openCluster } = await import('coxswain/cluster');
    // Other systems lock a folder with LevelDB.
    const data = process.platform === 'linux' ? mkdtempSync('start-') : ':memory:';
    const cluster = await openCluster({ data, members: 'a=${MEMBER_ADDRESS}' });
    await cluster.keys('flags').set('beta', true);
    await cluster.close();
    const [session, urls] = [new Session(), []];
    session.connect();
    session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url));
    session.post('Debugger.enable');
    console.log(JSON.stringify(urls));`;
  const NOT_NEEDED = [
    /src.(carriers|config|databases|level|maintenance|reconcile|testkit)\b/,
    /src.sync.(engine|checker|observer)\b/,
    /src.services.(balancing|health|pooling|recovery)\b/,
    /src.monitor.alerts\b/,
    /src.machines.machine.machine-base/,
  ];

  it('loads few files, and no code or package of a feature that it does not use', () => {
    const urls = runInHost<string[]>('start.mjs', START);
    const [own, sources] = [ownFilesOf(urls), sourcesOf(urls)];
    expect(sources).toContain('../../src/cluster/open-cluster.ts');
    expect(sources.filter((path) => NOT_NEEDED.some((part) => part.test(path)))).toEqual([]);
    expect(own).not.toContain('dist/chunks/read-page-file.js');
    expect(own.length).toBeLessThanOrEqual(35);
    expect(packagesOf(urls)).toEqual(
      new Set(['coxswain', 'croner', 'eventemitter3', 'msgpackr', 'xxhash-wasm']),
    );
  });

  it('has no import of node:http, which would load undici', () => {
    const files = listPacked(/^dist\/.*\.js$/);
    expect(files.filter((path) => /^import .*"node:http";/m.test(readPacked(path)))).toEqual([]);
  });

  it('names the code for sites if a deploy has removed it, and needs its file only once', () => {
    const code = `
      import { renameSync } from 'node:fs';
      import { openCluster } from 'coxswain/cluster';
      const file = 'node_modules/coxswain/dist/chunks/sites.js';
      const sites = { site: 'eu', peers: 'us', replicate: 'shop', peerSecret: 's'.repeat(32) };
      const open = () => openCluster({ data: ':memory:', ...sites }).then(
        (cluster) => cluster.close().then(() => 'opened'),
        ({ code, message }) => code + ': ' + message,
      );
      const withoutFile = () => {
        renameSync(file, file + '.gone');
        return open().finally(() => renameSync(file + '.gone', file));
      };
      console.log(JSON.stringify([await withoutFile(), await open(), await withoutFile()]));`;
    expect(runInHost('deploy.mjs', code)).toEqual([
      expect.stringMatching(/^ERR_INVALID_OPTION: the option peers needs .*sites\.js/),
      'opened',
      'opened',
    ]);
  });
});

function compileHost(): string {
  const tsc = join(REPOSITORY, 'node_modules/typescript/bin/tsc');
  try {
    return execFileSync(tsc, ['-p', packed.host, '--pretty', 'false'], { encoding: 'utf8' });
  } catch (error) {
    return error instanceof Error && 'stdout' in error ? String(error.stdout) : String(error);
  }
}

describe('a bundle that the commands of the guide make', () => {
  const guide = readFileSync(join(REPOSITORY, 'docs/guide/platforms.md'), 'utf8');
  const [alone = '', beside = ''] = [...guide.matchAll(/```sh\n(esbuild [\s\S]*?)```/g)].map(
    ([, command]) => command,
  );

  /** Runs a command, moves what it has made to `cwd`, and gives what that prints there. */
  function bundle(command: string, file: string, cwd: string): string {
    const PATH = [join(REPOSITORY, 'node_modules/.bin'), process.env['PATH']].join(delimiter);
    writeFileSync(join(packed.host, 'main.js'), PROGRAM);
    const env = { ...process.env, PATH };
    execFileSync('sh', ['-ec', command], { cwd: packed.host, env, stdio: 'pipe' });
    mkdirSync(cwd, { recursive: true });
    renameSync(join(packed.host, 'out'), join(cwd, 'out'));
    return execFileSync('node', [join('out', file)], { cwd, encoding: 'utf8' });
  }

  it('stores text on disk where there is no node_modules', () => {
    const elsewhere = join(packed.folder, 'elsewhere');
    expect(bundle(alone, 'main.cjs', elsewhere)).toBe('"\uFEFFworld"\n');
  });

  it('stores text on disk beside node_modules', () => {
    expect(bundle(beside, 'main.mjs', join(packed.host, 'service'))).toBe('"\uFEFFworld"\n');
  });
});
