// Real processes and threads on a shared folder, which are killed and paused.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join as joinPath } from 'node:path';
import { Worker } from 'node:worker_threads';
import { describe, expect, it, onTestFinished } from 'vitest';
import { bundle } from '../support/bundle.ts';
import { PATIENTLY } from '../support/open-cluster/members.ts';
import { answerOf, holders, mounted, sharedFolder } from '../support/open-cluster/shared.ts';

const SOURCE = 'test/support/open-cluster/sharing-process';
const program = joinPath(await bundle([`${SOURCE}.ts`]), `${SOURCE}.mjs`);
const argumentOf = ({ data, id, members }) => [JSON.stringify({ data, id, members })];

describe('a shared folder', () => {
  it('keeps a frozen holder, names it, and moves on when that is killed', async () => {
    const { join, logged, options } = await sharedFolder();
    const child = fork(program, argumentOf(options), { execArgv: [] });
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(child, 'message');
    const early = await join();
    const held = await early.locks.acquire('invoices');
    child.kill('SIGSTOP');
    const write = early.keys('app').set('key', 1, { timeoutMs: 50_000 });
    const named = new RegExp(`the process ${child.pid} holds .* does not answer`);
    const late = await join();
    await logged(named);
    const url = await mounted(late.handler);
    expect(await answerOf(`${url}/ready`)).toMatch(named);
    expect(await answerOf(`${url}/live`)).toBe('200 live\n');
    await expect(late.keys('app').get('key', { timeoutMs: 100 })).rejects.toThrow(named);
    expect(holders(early, late)).toEqual([false, false]);

    child.kill('SIGKILL');
    expect((await write).version).toBe(1);
    await expect.poll(() => answerOf(`${url}/ready`), PATIENTLY).toBe('200 ready\n');
    await held.release();
  });

  it('takes the member over from a thread that is terminated', async () => {
    const { join, options } = await sharedFolder();
    const worker = new Worker(program, { argv: argumentOf(options), execArgv: [] });
    await once(worker, 'message');
    const other = await join();
    await other.keys('app').set('key', 1);
    expect(holders(other)).toEqual([false]);
    await worker.terminate();
    expect((await other.keys('app').set('key', 2)).version).toBe(2);
  });
});
