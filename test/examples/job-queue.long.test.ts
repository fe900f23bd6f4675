// The example's job queue on three members and two workers, while leaders and workers are killed.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Queue } from '../../examples/20-job-queue/queue.ts';
import { bundle } from '../support/bundle.ts';
import { OWN_HOME } from '../support/http/own-token.ts';
import { Fleet } from '../support/open-cluster/fleet.ts';
import { open } from '../support/open-cluster/members.ts';
import { prepareExample } from '../support/run-example.ts';

const SOURCE = 'test/support/open-cluster/queue-process';
const program = join(await bundle([`${SOURCE}.ts`]), `${SOURCE}.mjs`);
const runExample = await prepareExample('20-job-queue');
const LONG = { timeout: 60_000, interval: 50 };
const TASKS = ['quick', 'quick', 'flaky', 'quick', 'broken'];

test('the example ends with three jobs done and one dead letter', async () => {
  expect((await runExample()).stdout).toContain("3 done; dead: 'broken' (Error: it is broken)");
});

test('every job ends as done or dead, and none is acknowledged twice', async () => {
  const fleet = new Fleet(program);
  await fleet.list('abc');
  fleet.spawn('abc');
  for (const id of 'abc') fleet.serving.add(id);
  const urls = [...'abc'].map((id) => fleet.url(id, 'http'));
  const JOURNAL = join(fleet.root, 'journal');
  writeFileSync(JOURNAL, '');
  const journaled = (kind) =>
    [...readFileSync(JOURNAL, 'utf8').matchAll(RegExp(`${kind} (\\d+)`, 'g'))].map(([, id]) => +id);
  const startWorker = () => {
    const env = { ...OWN_HOME, COXSWAIN_URLS: urls.join(), JOURNAL };
    const worker = spawn(process.execPath, [program], { env, stdio: 'ignore' });
    onTestFinished(() => void worker.kill(9));
    return worker;
  };
  const workers = [startWorker(), startWorker()];
  const { queue } = (await open({ urls, machines: { queue: Queue } })).machines;

  const tasks = new Map<number, string>();
  let isAdding = true;
  const adding = (async () => {
    for (let count = 0; isAdding; count++) {
      const task = TASKS[count % TASKS.length];
      tasks.set(await queue.add({ task, delayMs: 100 * (count % 3) }, { timeoutMs: 60_000 }), task);
    }
  })();
  const goesOn = async () => {
    const wanted = journaled('acknowledged').length + 50;
    await expect.poll(() => journaled('acknowledged').length, LONG).toBeGreaterThan(wanted);
  };
  for (let round = 0; round < 3; round++) {
    await goesOn();
    workers[round % 2].kill(9);
    await once(workers[round % 2], 'exit');
    workers[round % 2] = startWorker();
    const leader = await leaderOf(fleet);
    await fleet.stop(leader, 'SIGKILL');
    await goesOn();
    fleet.spawn(leader);
    fleet.serving.add(leader);
  }
  isAdding = false;
  await adding;

  for await (const { added, dead, done } of queue.progress.watch()) {
    if (done + dead.length < added) continue;
    const [acknowledged, worked] = [journaled('acknowledged'), new Set(journaled('worked'))];
    const deadIds = new Set(dead.map(({ id }) => id));
    expect([added, done + dead.length]).toEqual([tasks.size, tasks.size]);
    expect(new Set(acknowledged).size).toBe(acknowledged.length);
    // Each of the four consumers of a killed worker may lose the answer to one acknowledgement.
    expect(done - acknowledged.length).toBeLessThanOrEqual(3 * 4);
    expect(acknowledged.filter((id) => deadIds.has(id))).toEqual([]);
    expect([...tasks.keys()].filter((id) => !worked.has(id) && !deadIds.has(id))).toEqual([]);
    break;
  }
  expect(fleet.log).not.toMatch(/differs|threw|suspended/);
}, 180_000);

/** A member that was just started has no port yet. */
async function leaderOf(fleet: Fleet): Promise<string> {
  for (const id of fleet.serving) {
    const status = () => fetch(`${fleet.url(id, 'http')}/ready`).then(({ ok }) => ok, String);
    await expect.poll(status, LONG).toBe(true);
  }
  return fleet.leaderOf(3);
}
