// Programs that are bundled into one file, and run without `node_modules`.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build, type Format, type Plugin } from 'esbuild';
import { afterAll, expect, test } from 'vitest';

const folder = mkdtempSync(join(tmpdir(), 'coxswain-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Makes the imports of the optional packages fail, as in a project that lacks them. */
const withoutPeers: Plugin = {
  name: 'without-peers',
  setup(bundler) {
    bundler.onLoad({ filter: /pooling.(managed-cache|resource-pool)\.ts$/ }, ({ path }) => {
      const source = readFileSync(path, 'utf8');
      const contents = source.replace(
        /'(lru-cache|tarn|@aws-sdk\/client-s3)'\s*\)\.catch/,
        "'./absent/$1').catch",
      );
      return { contents, loader: 'ts' };
    });
  },
};

async function run(contents: string, format: Format): Promise<string> {
  const outfile = join(folder, format === 'cjs' ? 'main.cjs' : 'main.mjs');
  const stdin = { contents, resolveDir: process.cwd() };
  const plugins = [withoutPeers];
  await build({ stdin, outfile, format, plugins, bundle: true, platform: 'node' });
  // No program is found on this path, so there is no `flock`.
  const env = { PATH: folder, HOME: folder };
  return execFileSync(process.execPath, [outfile], { cwd: folder, encoding: 'utf8', env });
}

test.each(['cjs', 'esm'] as const)(
  'the %s bundle without flock says what it lacks',
  async (format) => {
    const program = `import { FileStorage } from './src/file/index.ts';
    FileStorage.open('data').catch(({ message }) => console.log(message));`;
    expect(await run(program, format)).toMatch(/command flock .* --external:level/);
  },
);

test.each(['cjs', 'esm'] as const)('the %s bundle needs no optional package', async (format) => {
  const program = `import { ManagedCache } from './src/services/index.ts';
    ManagedCache.create({ load: () => 1 }).catch(({ message }) => console.log(message));`;
  expect(await run(program, format)).toContain('npm install lru-cache@11');
});

test.each(['cjs', 'esm'] as const)('the %s bundle runs a defined machine', async (format) => {
  const program = `import { defineMachine } from './src/index.ts';
    import { openCluster } from './src/cluster/index.ts';
    const Sum = defineMachine({ state: () => [0n], commands: { add: (sum, n) => (sum[0] += n) } });
    openCluster({ data: ':memory:', machines: { sum: Sum } }).then(async (cluster) => {
      console.log(await cluster.machines.sum.add(5n));
      await cluster.close();
    });`;
  expect(await run(program, format)).toBe('5n\n');
});
