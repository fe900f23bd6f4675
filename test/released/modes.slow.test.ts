// The data that 0.8.0 has written with make-modes.ts.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as library from 'coxswain';
import * as file from 'coxswain/file';
import { recover } from 'coxswain/maintenance';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freeAddress, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { jumpingClock } from './library.ts';
import { bankOf, MODES, openBareNode } from './modes.ts';
import { textOf } from './stores.ts';
import { clockAfter, unpack } from './unpack.ts';

function unpackStore(mode: string, name: string) {
  const root = unpack('modes-2510727', `./${mode}/${name}`, './expected.json');
  const all = JSON.parse(readFileSync(join(root, 'expected.json'), 'utf8'));
  const rounds = name === 'log' ? [1] : [1, 2];
  const expected = all[`${mode}/${name}`];
  return {
    expected,
    folder: join(root, mode, name),
    rounds,
    ...jumpingClock(clockAfter(all.madeMs)),
  };
}

/** The timers that were not due yet must still be there. */
async function expectTimers(bank, rounds, jump) {
  jump();
  await bank.open('later');
  const late = async () => (await bank.notes()).filter((note) => note.startsWith('late'));
  await expect.poll(late, PATIENTLY).toEqual(rounds.map((round) => `late ${round}`));
}

describe.each(Object.keys(MODES))('a %s machine of 0.8.0', (mode) => {
  test.each(['log', 'mixed', 'closed', 'backups'])('opens whole from %s', async (name) => {
    const { clock, expected, folder, jump, rounds } = unpackStore(mode, name);
    const self = { id: 'a', address: await freeAddress() };
    const place =
      name === 'backups' ? { name: 'new', data: `${folder}-new` } : { name: 'bank', data: folder };
    if (name === 'backups') await recover(folder, place.data, { cluster: 'new', ...self });
    const machines = { bank: bankOf(library, mode) };
    const cluster = await open({ ...place, clock, machines, members: [self] });
    const { bank } = cluster.machines;
    const state = await bank.all();
    expect(textOf(state)).toBe(expected.state);
    expect(state.accounts.ann.cents).toBe(1000 - rounds.length * (mode === 'legacy' ? 20 : 10));

    const dead = [];
    for await (const { input } of cluster.deadMessages('bank').list()) dead.push(input);
    expect(dead.sort()).toEqual(rounds.map((round) => `bad ${round}`));
    cluster.consume('bank', 'letter', (_, { id }) => id);
    const letters = expected.ids.map((id, at) => `${id} waiting ${at + 1}`);
    await expect.poll(() => bank.notes(), PATIENTLY).toEqual(expect.arrayContaining(letters));
    await expectTimers(bank, rounds, jump);
  });
});

test.each([
  // A command may have deleted the field.
  ['transactional', undefined, undefined],
  ['transactional', true, 7],
  // The declarations of its indexes show that it was strict.
  ['strict', undefined, 7],
])(
  'a backup of a %s machine, with strict: %s, gets %s in a missing field',
  async (mode, strict, value) => {
    const { clock, folder } = unpackStore(mode, 'backups');
    const [self, data] = [{ id: 'a', address: await freeAddress() }, `${folder}-new`];
    await recover(folder, data, { cluster: 'new', ...self });
    const defineMachine = (given) =>
      library.defineMachine({ ...given, strict, state: () => ({ ...given.state(), missing: 7 }) });
    const machines = { bank: bankOf({ ...library, defineMachine }, mode) };
    const { bank } = (await open({ name: 'new', data, clock, machines, members: [self] })).machines;
    await bank.open('cy');
    expect((await bank.all()).missing).toBe(value);
  },
);

test.each(['log', 'mixed'])('a machine on a bare node of 0.8.0 opens from %s', async (name) => {
  const { clock, expected, folder, jump, rounds } = unpackStore('bare', name);
  const { bank, node } = await openBareNode(library, file, folder, clock);
  onTestFinished(() => node.close());
  expect(textOf(await bank.all())).toBe(expected.state);
  await expectTimers(bank, rounds, jump);
});
