// Packs the package in a copy of the repository, and unpacks it where a host would have it. Nothing
// comes from the registry: what it depends on is linked to the repository's copies.
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface Manifest {
  readonly name: string;
  readonly type: string;
  readonly files: readonly string[];
  readonly exports: Readonly<Record<string, string | Readonly<Record<string, string>>>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
}

export interface Packed {
  /** Holds all the rest, to be removed in the end. */
  readonly folder: string;
  /** The copy that was packed. */
  readonly built: string;
  /** A host's folder, with the package in its node_modules. */
  readonly host: string;
  /** The package there. */
  readonly root: string;
  readonly manifest: Manifest;
  /** Every file of the package, relative to `root`. */
  readonly paths: readonly string[];
}

const REPOSITORY = fileURLToPath(new URL('../../..', import.meta.url));
/** What a host has beside what the package declares: types, and the native part of `level`. */
const HOST_PACKAGES = ['@types/node', 'undici-types', 'classic-level'];

export function packPackage(): Packed {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-package-'));
  const built = copyRepository(join(folder, 'built'));
  symlinkSync(join(REPOSITORY, 'node_modules'), join(built, 'node_modules'));
  const host = join(folder, 'host');
  const root = unpack(packInto(built, folder), join(host, 'node_modules'));
  const manifest: Manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const links = [...declaredPackages(manifest), ...HOST_PACKAGES];
  for (const name of links) linkPackage(name, join(host, 'node_modules'));
  return { folder, built, host, root, manifest, paths: listFiles(root) };
}

export function declaredPackages(manifest: Manifest): readonly string[] {
  return Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies });
}

/** The subpaths a host can import: `''`, `'/raft'`, … without those of data. */
export function subpathsOf(manifest: Manifest): readonly string[] {
  return Object.keys(manifest.exports)
    .filter((subpath) => !subpath.endsWith('.json'))
    .map((subpath) => subpath.slice(1));
}

/** What a build needs, as it is now, and whatever is packed with it. */
export function copyRepository(copy: string): string {
  const kept = readdirSync(REPOSITORY).filter((name) => /^[A-Z]+(\.md)?$|\.json$/.test(name));
  const parts = ['bench/README.md', 'docs', 'examples', 'src', 'tools/page', 'tools/prepare'];
  for (const name of [...kept, ...parts]) {
    cpSync(join(REPOSITORY, name), join(copy, name), { recursive: true });
  }
  return copy;
}

/** Runs the first example of the README in the folder of a host; gives what it prints. */
export function runFirstExample(host: string): string {
  const readme = readFileSync(join(REPOSITORY, 'README.md'), 'utf8');
  const [, code = ''] = /```js\n([\s\S]*?)```/.exec(readme) ?? [];
  writeFileSync(join(host, 'seats.mjs'), code);
  return execFileSync(process.execPath, ['seats.mjs'], { cwd: host, encoding: 'utf8' });
}

function packInto(copy: string, folder: string): string {
  // CI has just built dist, whereas a developer's may be stale.
  const isBuilt = process.env['CI'] !== undefined && existsSync(join(REPOSITORY, 'dist'));
  if (isBuilt) cpSync(join(REPOSITORY, 'dist'), join(copy, 'dist'), { recursive: true });
  const flags = [`--ignore-scripts=${isBuilt}`, '--pack-destination', folder];
  execFileSync('npm', ['pack', ...flags], { cwd: copy, stdio: 'pipe' });
  const [tarball = ''] = readdirSync(folder).filter((name) => name.endsWith('.tgz'));
  return join(folder, tarball);
}

function unpack(tarball: string, modules: string): string {
  const root = join(modules, 'coxswain');
  mkdirSync(root, { recursive: true });
  execFileSync('tar', ['-xzf', tarball, '-C', root, '--strip-components=1']);
  return root;
}

function linkPackage(name: string, modules: string): void {
  const source = join(REPOSITORY, 'node_modules', name);
  if (!existsSync(source)) return;
  mkdirSync(dirname(join(modules, name)), { recursive: true });
  symlinkSync(source, join(modules, name));
}

function listFiles(root: string): readonly string[] {
  return readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(root.length + 1))
    .sort();
}
