// The data directory from make-removed-machine.ts.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { defineMachine, MemoryNetwork } from 'coxswain';
import { expect, test } from 'vitest';
import { open } from '../support/open-cluster/members.ts';
import { unpack } from './unpack.ts';

const parts = { state: () => ({ count: 0 }), commands: { add: (it) => ++it.count } };
const Counter = defineMachine(parts);

const unpacked = () => join(unpack('removed-machine-0.9'), 'a');

function openWith(machines, data = unpacked()) {
  const createTransport = () => new MemoryNetwork().transport('a');
  return open({ data, createTransport, machines, holdVersions: true });
}

test('a machine that 0.9 has removed stays removed, and a kept one is whole', async () => {
  const { machines } = await openWith({ kept: Counter, gone: Counter });
  expect(await machines.kept.add()).toBe(2);
  await expect(machines.gone.add()).rejects.toThrow('was removed');
});

test('a removed machine needs no null, and a stored activation starts nothing', async () => {
  const kept = defineMachine({ ...parts, previous: Counter, migrate: () => ({ count: 100 }) });
  const { machines } = await openWith({ kept, added: Counter });
  expect([await machines.added.add(), await machines.kept.add()]).toEqual([1, 2]);
});

test('a member records a removal that it knows only from a snapshot', async () => {
  const data = unpacked();
  for (let left = 2; left > 0; left--) {
    rmSync(join(data, 'machines.json'));
    const cluster = await openWith({ kept: Counter }, data);
    await cluster.machines.kept.add();
    await cluster.close();
  }
  await expect(openWith({ kpet: Counter }, data)).rejects.toThrow('misspelt');
  await (await openWith({ gone: Counter }, data)).ready();
});
