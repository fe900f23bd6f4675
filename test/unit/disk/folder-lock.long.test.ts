// A folder has one owner, whoever asks, from wherever, and by whatever path.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chownSync,
  closeSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { LevelStorage } from 'coxswain/level';
import { Level } from 'level';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { lockFolder } from '../../../src/disk/folder-lock.ts';
import { bundle } from '../../support/bundle.ts';

const built = await bundle(['src/disk/folder-lock.ts']);
const SOURCE = pathToFileURL(join(built, 'src/disk/folder-lock.mjs')).href;
const LOCKED = { code: 'ERR_STORE_LOCKED', retryable: true };

let root = '';
let folder = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'coxswain-'));
  folder = join(root, 'a');
  mkdirSync(folder);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

/** Locks the folder, says how that went, and keeps it if it is told to. */
const script = (path: string, end: string) => `
  const { lockFolder } = await import(${JSON.stringify(SOURCE)});
  const said = await lockFolder(${JSON.stringify(path)}).then(() => 'locked', ({ code }) => code);
  ${end}`;

function start(path: string, end = 'console.log(said); process.exit();') {
  const args = ['--input-type=module', '--eval', script(path, end)];
  return spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
}

async function askProcess(path: string): Promise<string> {
  return (await text(start(path).stdout)).trim();
}

async function askWorker(path: string): Promise<string> {
  const end = `(await import('node:worker_threads')).parentPort.postMessage(said);`;
  const source = `data:text/javascript,${encodeURIComponent(script(path, end))}`;
  const worker = new Worker(new URL(source));
  const [said] = await once(worker, 'message');
  await worker.terminate();
  return said;
}

describe.each([
  ['by flock', process.platform === 'linux'],
  ['without that command', false],
])('a folder that is locked %s', (_, hasFlock) => {
  beforeEach(() => {
    if (!hasFlock) vi.stubEnv('PATH', root);
  });

  test('has one owner, by whatever path it is opened, until that one closes it', async () => {
    const link = join(root, 'link');
    symlinkSync(folder, link);
    const lock = await lockFolder(folder);
    for (const path of [folder, `${folder}/../a/`, relative(process.cwd(), folder), link]) {
      await expect(lockFolder(path), path).rejects.toMatchObject(LOCKED);
    }
    expect(await askWorker(folder)).toBe('ERR_STORE_LOCKED');
    // Whoever was refused has taken nothing away.
    expect(await askProcess(link)).toBe('ERR_STORE_LOCKED');
    await lock.check();
    await lock.close();
    expect(await askProcess(folder)).toBe('locked');
    await (await lockFolder(folder)).close();
  });

  test('is free after its owner was killed, even if child processes live on', async () => {
    const child = start(folder, 'console.log(said); setInterval(() => {}, 1000);');
    await once(child.stdout, 'data');
    await expect(lockFolder(folder)).rejects.toMatchObject(LOCKED);
    child.kill('SIGKILL');
    await once(child, 'exit');
    const lock = await lockFolder(folder);
    const heir = spawn(process.execPath, ['--eval', 'setInterval(() => {}, 1000)']);
    await once(heir, 'spawn');
    await lock.close();
    await (await lockFolder(folder)).close();
    heir.kill();
  });
});

test('a copy of an open folder can be opened without disturbing the original', async () => {
  const storage = await LevelStorage.open(folder);
  cpSync(folder, join(root, 'copy'), { recursive: true });
  await (await LevelStorage.open(join(root, 'copy'))).close();
  await expect(LevelStorage.open(folder)).rejects.toMatchObject(LOCKED);
  await storage.close();
});

test('a folder that an earlier release has open is refused', async () => {
  await (await LevelStorage.open(folder)).close();
  // It asks LevelDB only.
  const earlier = new Level(join(folder, 'log'));
  await earlier.open();
  await expect(LevelStorage.open(folder)).rejects.toMatchObject(LOCKED);
  await earlier.close();
  await (await LevelStorage.open(folder)).close();
});

test('an owner notices another one on a network share without locks', async () => {
  const lock = await lockFolder(folder);
  writeFileSync(join(folder, 'lock'), 'b3b1d1a6-3f9b-4a9e-8a5e-0f6f6d7f4c11');
  await expect(lock.check()).rejects.toMatchObject({
    code: 'ERR_STORE_LOCKED',
    message: expect.stringContaining(folder),
  });
  await lock.close();
});

test('a store stops, and confirms nothing, after another process took its folder', async () => {
  const { log } = await LevelStorage.open(folder);
  await log.load();
  writeFileSync(join(folder, 'lock'), 'b3b1d1a6-3f9b-4a9e-8a5e-0f6f6d7f4c11');
  const entry = { index: 1, term: 1, timeMs: 1, kind: 'command', body: Uint8Array.of(1) } as const;
  await expect(log.write({ entries: [entry] })).rejects.toMatchObject({ code: 'ERR_STORE_LOCKED' });
  await log.close();
});

test('a missing lock service is not reported as an open folder', async () => {
  const program = join(root, 'flock');
  writeFileSync(program, '#!/bin/sh\necho "flock: 3: No locks available" >&2\nexit 71\n', {
    mode: 0o700,
  });
  vi.stubEnv('PATH', `${root}:/bin:/usr/bin`);
  const error = lockFolder(folder);
  if (process.platform !== 'linux') return;
  await expect(error).rejects.toMatchObject({
    code: 'ERR_STORE_FAILED',
    message: expect.stringMatching(/no lock service.*local disk/),
  });
});

test("a lock that root takes belongs to the member's user, also in a folder of root", async ({
  skip,
}) => {
  skip(process.geteuid?.() !== 0, 'only root can give files to others');
  writeFileSync(join(folder, 'vote'), '');
  chownSync(join(folder, 'vote'), 1000, 1000);
  const lock = await lockFolder(folder);
  expect(statSync(join(folder, 'lock'))).toMatchObject({ gid: 1000, uid: 1000 });
  await lock.close();
});

test('a refused lock leaves no file open', async () => {
  const lock = await lockFolder(folder);
  const next = openSync(root, 'r');
  closeSync(next);
  for (let time = 0; time < 3; time++) {
    await expect(lockFolder(folder)).rejects.toMatchObject(LOCKED);
  }
  const then = openSync(root, 'r');
  closeSync(then);
  expect(then).toBe(next);
  await lock.close();
});

describe.runIf(process.platform === 'linux')('processes with and without flock', () => {
  const PATH = process.env['PATH'];
  const useFlock = (isFound: boolean) => vi.stubEnv('PATH', isFound ? PATH : root);
  const fakeFlock = (lines: string) => {
    writeFileSync(join(root, 'flock'), `#!/bin/sh\nPATH='${PATH}'\n${lines}\n`, { mode: 0o700 });
    vi.stubEnv('PATH', root);
  };
  const startOwner = async () => {
    const child = start(folder, 'console.log(said); setInterval(() => {}, 1000);');
    expect(String(await once(child.stdout, 'data'))).toBe('locked\n');
    return () => child.kill('SIGKILL') && once(child, 'exit');
  };

  test.each([true, false])(
    'exclude each other until the owner is killed (flock: %s)',
    async (has) => {
      useFlock(has);
      const kill = await startOwner();
      useFlock(!has);
      await expect(lockFolder(folder)).rejects.toMatchObject(LOCKED);
      await kill();
      const lock = await lockFolder(folder);
      useFlock(has);
      await expect(lockFolder(folder)).rejects.toMatchObject(LOCKED);
      await lock.close();
      await (await lockFolder(folder)).close();
    },
  );

  test('a lock by flock keeps out the databases of earlier releases', async () => {
    const lock = await lockFolder(folder);
    await expect(new Level(join(folder, 'lock-in-process')).open()).rejects.toMatchObject({
      cause: { code: 'EEXIST' },
    });
    useFlock(false);
    await expect(lockFolder(folder)).rejects.toMatchObject(LOCKED);
    await lock.close();
    expect(readdirSync(folder)).toEqual(['lock']);
  });

  test('a process without flock sees the lock of an earlier release', async () => {
    const file = openSync(join(folder, 'lock'), 'w');
    spawnSync('flock', ['-n', '3'], { stdio: ['ignore', 'ignore', 'ignore', file] });
    useFlock(false);
    await expect(lockFolder(folder)).rejects.toMatchObject(LOCKED);
    closeSync(file);
    await (await lockFolder(folder)).close();
  });

  test('without flock, a folder with an unseen owner is refused, but not its copy', async () => {
    await (await startOwner())();
    const notice = join(folder, 'lock-in-process');
    const owner = JSON.parse(readFileSync(notice, 'utf8'));
    writeFileSync(notice, JSON.stringify({ ...owner, scope: 'another container' }));
    useFlock(false);
    await expect(lockFolder(folder)).rejects.toThrow(
      /may be open.*remove the file lock-in-process/,
    );
    cpSync(folder, join(root, 'copy'), { recursive: true });
    await (await lockFolder(join(root, 'copy'))).close();
    useFlock(true);
    await (await lockFolder(folder)).close();
  });

  test("a warning of the loader does not hide flock's answer", async () => {
    fakeFlock('echo "ERROR: ld.so: object cannot be preloaded" >&2; exec flock "$@"');
    const lock = await lockFolder(folder);
    await expect(lockFolder(folder)).rejects.toMatchObject(LOCKED);
    await lock.close();
    expect(readdirSync(folder)).toEqual(['lock']);
  });

  test('flock runs again after a signal has ended it', async () => {
    fakeFlock(`mkdir '${root}/once' 2>/dev/null && kill -TERM $$; exec flock "$@"`);
    await (await lockFolder(folder)).close();
    expect(readdirSync(folder)).toEqual(['lock']);
  });

  test.each([
    ['kill -KILL $$', 'was ended by a signal'],
    ['exit 127', 'failed with status 127'],
    ['echo "flock: I/O error" >&2; exit 1', 'failed with status 1 (flock: I/O error)'],
  ])('a flock that gives no answer refuses the folder: %s', async (lines, why) => {
    fakeFlock(lines);
    await expect(lockFolder(folder)).rejects.toMatchObject({
      code: 'ERR_STORE_FAILED',
      message: expect.stringContaining(why),
    });
  });
});
