// Whatever the host does with files, names or passwords, the log is written.
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { open as openFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { FileStorage } from 'coxswain/file';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { bundle } from '../../support/bundle.ts';

let folder = '';

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'coxswain-'));
});

afterEach(() => {
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

function entry(index: number, bytes = 100) {
  const body = new Uint8Array(bytes).fill(index);
  return { index, term: 1, timeMs: 1, kind: 'command', body } as const;
}

/** Node.js has four threads for such work, unless it was told otherwise. */
const THREADS = Number(process.env['UV_THREADPOOL_SIZE'] ?? 4);

test.skipIf(process.platform === 'win32')(
  'writes and votes go on while all threads of Node.js are busy',
  async () => {
    const storage = await FileStorage.open(join(folder, 'a'));
    const { log } = storage;
    await log.load();
    await log.write({ entries: [entry(1)] });
    // Opening a pipe takes as long as nobody opens its other end.
    const pipe = join(folder, 'pipe');
    execFileSync('mkfifo', [pipe]);
    let opened = 0;
    const busy = Array.from({ length: THREADS }, async () => {
      const file = await openFile(pipe, 'r');
      opened++;
      await file.close();
    });
    for (let index = 2; index <= 100; index++) {
      const hardState = { term: Math.ceil(index / 10), votedFor: 'a', commit: 0 };
      await log.write({ hardState, entries: [entry(index)] });
    }
    expect(opened).toBe(0);
    const other = openSync(pipe, 'r+');
    await Promise.all(busy);
    closeSync(other);
    await storage.close();
  },
);

test('every write is in the file, also if the thread of the log is woken too late', async () => {
  const notify = Atomics.notify;
  const wakers: (() => void)[] = [];
  vi.spyOn(Atomics, 'notify').mockImplementation((words, at) => {
    // On a busy machine, the thread may have finished a call before it is woken for it.
    wakers.push(() => void notify(words as Int32Array<SharedArrayBuffer>, at));
    return notify(words as Int32Array<SharedArrayBuffer>, at);
  });
  const storage = await FileStorage.open(folder);
  const { log } = storage;
  await log.load();
  const name = () => readdirSync(join(folder, 'segments')).find((each) => each.endsWith('.seg'));
  for (let index = 1; index <= 50; index++) {
    const mark = Buffer.from(`entry ${index}.`.padEnd(100));
    await log.write({ entries: [{ ...entry(index), body: mark }] });
    expect(readFileSync(join(folder, 'segments', name() ?? '')).includes(mark)).toBe(true);
    await nextTurn();
    wakers.at(-1)?.();
  }
  await storage.close();
});

test('a record that is longer than the memory that both threads share is written', async () => {
  const first = await FileStorage.open(folder);
  await first.log.load();
  await first.log.write({ entries: [entry(1, 9_000_000), entry(2)] });
  await first.log.write({ entries: [entry(3)] });
  await first.close();
  const storage = await FileStorage.open(folder);
  const { log } = storage;
  expect((await log.load()).sizes).toEqual([9_000_000, 100, 100]);
  expect((await log.read(1, 4, 1e9)).map(({ body }) => body.at(-1))).toEqual([1, 2, 3]);
  await storage.close();
});

test('an error of the system stops the store, and says what could not be done', async () => {
  const storage = await FileStorage.open(join(folder, 'a'));
  const { log } = storage;
  await log.load();
  rmSync(join(folder, 'a'), { recursive: true });
  const message = expect.stringMatching(/write the log.*ENOENT/);
  const refusal = { code: 'ERR_STORE_FAILED', message };
  await expect(log.write({ entries: [entry(1)] })).rejects.toMatchObject(refusal);
  await expect(log.write({ entries: [entry(1)] })).rejects.toMatchObject(refusal);
  await storage.close().catch(() => undefined);
});

test('a preload in NODE_OPTIONS does not run in the thread of the log', async () => {
  const [preload, mark] = [join(folder, 'agent.cjs'), join(folder, 'loaded')];
  writeFileSync(preload, `require('node:fs').writeFileSync(${JSON.stringify(mark)}, '');`);
  const built = join(await bundle(['src/file/index.ts']), 'src/file/index.mjs');
  const program = `
    require('node:fs').rmSync(${JSON.stringify(mark)});
    import(${JSON.stringify(built)}).then(async ({ FileStorage }) => {
      const { log } = await FileStorage.open(${JSON.stringify(join(folder, 'a'))});
      await log.load();
      await log.write({ meta: Uint8Array.of(1) });
      await log.close();
    });`;
  const env = { ...process.env, NODE_OPTIONS: `--require ${preload}` };
  execFileSync(process.execPath, ['-e', program], { env });
  expect(readdirSync(folder).sort()).toEqual(['a', 'agent.cjs']);
});
