// Picks the tests of changed files: tests that changed, and those named after a changed source.

const SOURCE = /^src\/(?<folder>.+)\/(?<name>[^/]+)\.ts$/;

/** Says whether the checked-in playground is older than the sources that are bundled in it. */
const PLAYGROUND = 'test/docs/playground.test.ts';

/** `test/unit` mirrors `src`: lease.ts has lease.test.ts, and perhaps lease.random.test.ts. */
export function testsFor(changed: readonly string[], files: readonly string[]): readonly string[] {
  const tests = new Set(changed.filter((path) => path.endsWith('.test.ts')));
  if (changed.some((path) => path.startsWith('src/'))) tests.add(PLAYGROUND);
  for (const path of changed) {
    const { folder, name } = SOURCE.exec(path)?.groups ?? {};
    if (folder === undefined || name === undefined) continue;
    for (const file of nearestTests(folder, name, files)) tests.add(file);
  }
  return [...tests].filter((path) => files.includes(path)).sort();
}

/** A file without tests of its own is tested by those of its folder, or of the folder above. */
function nearestTests(folder: string, name: string, files: readonly string[]): readonly string[] {
  const tests = ['cluster', 'machines/hosting'].includes(folder)
    ? 'test/cluster'
    : `test/unit/${folder}`;
  const own = files.filter((file) => isTestOf(file, `${tests}/${name}`));
  if (own.length > 0) return own;
  const inFolder = files.filter((file) => isTestIn(file, `${tests}/`));
  if (inFolder.length > 0 || !folder.includes('/')) return inFolder;
  return nearestTests(folder.slice(0, folder.lastIndexOf('/')), name, files);
}

function isTestOf(file: string, own: string): boolean {
  const isNamed = file.startsWith(`${own}.`) || file.startsWith(`${own}-`);
  return isNamed && file.endsWith('.test.ts');
}

function isTestIn(file: string, folder: string): boolean {
  return file.startsWith(folder) && file.endsWith('.test.ts');
}
