// Bundles `coxswain/databases` from the build of a release, for streams.long.test.ts. What a stream
// leaves in a server cannot be stored as a dump, because every stream copies its tables again after
// a restore. So the test lets that release begin the streams.
// tsx test/released/make-streams.ts BUILD
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';

const folder = mkdtempSync(join(tmpdir(), 'coxswain-streams-'));
const names = 'fromMysql2, fromPg, fromSqlite, syncTables';
await build({
  stdin: {
    contents: `export { ${names} } from './dist/databases/index.js';`,
    resolveDir: resolve(process.argv[2]),
  },
  outfile: join(folder, 'databases.mjs'),
  bundle: true,
  minifyWhitespace: true,
  format: 'esm',
  packages: 'external',
  platform: 'node',
});
const archive = join(import.meta.dirname, 'streams-2510727.tar.gz');
execFileSync('tar', ['-czf', archive, '-C', folder, 'databases.mjs']);
rmSync(folder, { recursive: true });
