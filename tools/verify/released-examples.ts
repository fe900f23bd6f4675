// The examples of the last release, as programs that import today's build.
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdtempSync, realpathSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { LAST_RELEASE } from '../upgrade/builds.ts';

export const RELEASED_EXAMPLES = `test/released/programs-${LAST_RELEASE}.tar.gz`;
/** Each line has an entry point, and a name that the release's guides or examples show. */
export const SHOWN_NAMES = `test/released/${LAST_RELEASE}-names.txt`;

/** Returns a temporary directory with `examples`, which the caller must remove. */
export function unpackExamples(): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'coxswain-released-')));
  execFileSync('tar', ['-xzf', RELEASED_EXAMPLES, '-C', folder]);
  if (!existsSync(join(folder, 'examples')))
    throw new Error(`${RELEASED_EXAMPLES} has no examples`);
  // A package can import itself by its name, so the programs go through today's `exports`.
  copyFileSync('package.json', join(folder, 'package.json'));
  // The examples find the driver for SQLite in test/databases.
  for (const name of ['dist', 'node_modules', 'test'])
    symlinkSync(resolve(name), join(folder, name));
  return folder;
}
