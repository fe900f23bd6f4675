// Live queries on three members of `openCluster`, with real folders and ports.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineMachine } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TransactionalMachine } from '../../src/machines/index.ts';
import { damageable } from '../support/cluster/damageable.ts';
import { valuesOf } from '../support/defined/seats.ts';
import {
  allReady,
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  tempFolder,
} from '../support/open-cluster/members.ts';

const counterOf = (step: () => number, more = {}) =>
  defineMachine({
    state: () => ({ total: 0 }),
    commands: { add: (state) => (state.total += step()) },
    queries: { total: (state) => state.total },
    ...more,
  });
const Counter = counterOf(() => 1);
const lastOf = ({ values }, value) => expect.poll(() => values.at(-1), PATIENTLY).toBe(value);

async function three(machineOf: (id: string) => unknown) {
  const member = await listOf('abc');
  const http = { a: await freeAddress(), b: await freeAddress(), c: await freeAddress() };
  const start = (id: string, counter = machineOf(id)) =>
    open({ ...member(id), http: http[id], machines: { counter } });
  const clusters = await Promise.all([...'abc'].map((id) => start(id)));
  await allReady(clusters);
  const worker = async (ids: string) => {
    const urls = [...ids].map((id) => `http://${http[id]}`);
    return (await open({ urls, machines: { counter: Counter } })).machines.counter;
  };
  return { clusters, start, worker };
}

test('an outvoted member gives its watchers nothing, and then the repaired state', async () => {
  const damaged = damageable(Counter);
  const { clusters, worker } = await three((id) => (id === 'c' ? damaged.machine : Counter));
  const [a, , c] = clusters.map(({ machines }) => machines.counter);
  const isTroubled = () => clusters[2].node.metrics().health.reasons.includes('machine-differs');
  const early = valuesOf(c.total.watch());
  await lastOf(early, 0);
  damaged.state().stray = true;
  await a.add();
  await expect.poll(isTroubled, { ...PATIENTLY, interval: 1 }).toBe(true);
  const late = [valuesOf(c.total.watch()), valuesOf((await worker('c')).total.watch())];
  for (const watch of [early, ...late]) await lastOf(watch, 1);
  expect(late.map(({ values }) => values)).toEqual([[1], [1]]);
});

test('a watch of a worker only rises while members restart, and sees a migration', async () => {
  const { clusters, start, worker } = await three(() => Counter);
  const counter = await worker('abc');
  const watch = valuesOf(counter.total.watch());
  let isWriting = true;
  const writes = (async () => {
    while (isWriting) await counter.add();
  })();
  const migrate = ({ total }) => ({ total: total + 1_000_000 });
  for (const [at, id] of [...'abc'].entries()) {
    const seen = watch.values.length;
    await clusters[at].close();
    await expect.poll(() => watch.values.length, PATIENTLY).toBeGreaterThan(seen + 3);
    isWriting = id !== 'c';
    if (!isWriting) await writes;
    await (
      await start(
        id,
        counterOf(() => 1, { previous: Counter, migrate }),
      )
    ).ready();
  }
  await expect.poll(() => watch.values.at(-1), PATIENTLY).toBeGreaterThan(1_000_000);
  expect(watch.values).toEqual([...new Set(watch.values)].sort((one, other) => one - other));
});

test('a machine that is suspended on all members fails its watches with the cause', async () => {
  const { clusters, worker } = await three(() => Counter);
  const { counter } = clusters[0].machines;
  const watches = [valuesOf(counter.total.watch()), valuesOf((await worker('abc')).total.watch())];
  for (const watch of watches) await lastOf(watch, 0);
  const commit = vi.spyOn(TransactionalMachine.prototype, 'commit').mockImplementation(() => {
    throw new RangeError('Array buffer allocation failed');
  });
  onTestFinished(() => commit.mockRestore());
  await counter.add(undefined, { timeoutMs: 500 }).catch(() => undefined);
  for (const { ended } of watches) expect(await ended).toMatchObject({ code: 'ERR_STATE_MACHINE' });
});

test('a withdrawn token ends a watch whose result does not change', async () => {
  const [tokens, token] = [join(tempFolder(), 'tokens.json'), 'app-0123456789abcdef'];
  const grant = (own: string) =>
    writeFileSync(tokens, JSON.stringify([{ name: 'app', token: own, may: 'read' }]));
  grant(token);
  const [http, machines] = [await freeAddress(), { counter: Counter }];
  await open({ ...(await listOf('a'))('a'), http, machines, tokens });
  const worker = await open({ urls: `http://${http}`, token, machines });
  const watch = valuesOf(worker.machines.counter.total.watch());
  await lastOf(watch, 0);
  grant('other-0123456789abcdef');
  expect(await watch.ended).toMatchObject({ code: 'ERR_ACCESS_DENIED' });
});
