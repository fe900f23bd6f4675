// The conversion of the machines that 0.8.0 has written with make-conversions.ts.
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as library from 'coxswain';
import { recover } from 'coxswain/maintenance';
import { describe, expect, test, vi } from 'vitest';
import { KvMachine } from '../../src/kv/index.ts';
import { ClusterMachine } from '../../src/machines/hosting/core/cluster-machine.ts';
import { PeerVersions } from '../../src/machines/hosting/supervision/peer-versions.ts';
import { freeAddress, open, PATIENTLY, recordingLogger } from '../support/open-cluster/members.ts';
import { doorOf, HOUR_MS, tillOf, usersOf } from './conversions.ts';
import { clockAfter, unpack } from './unpack.ts';

/** The till has paid 9 with a fee of 1, and has lost 100 in a command that threw. */
const CENTS = 890;

/** Returns a function that opens a member, and the lines that all members have logged. */
async function stored({ laterMs = 0, ids = 'a' } = {}) {
  const root = unpack('conversions-2510727');
  vi.unstubAllEnvs();
  const { madeMs } = JSON.parse(readFileSync(join(root, 'expected.json'), 'utf8'));
  const clock = clockAfter(madeMs + laterMs);
  const members = [];
  for (const id of ids) members.push({ id, address: await freeAddress() });
  const { lines, logger } = recordingLogger();
  const start = (folder, box, more = {}) => {
    const place = { name: 'old', id: 'a', data: join(root, folder), members };
    return open({ ...place, clock, logger, machines: { box }, ...more });
  };
  return { lines, members, root, start };
}

const keysVersionOf = (cluster) => cluster.node.status().machineVersion;

async function expectConverted({ machines: { box } }, cents = CENTS) {
  await expect(box.spoil()).rejects.toThrow('spoiled');
  expect(await box.cents()).toBe(cents);
}

describe('logged commands', () => {
  test('replay as they ran, and the next build may edit them', async () => {
    const { start } = await stored();
    const first = await start('killed', tillOf(library));
    await expectConverted(first);
    await first.close();
    const second = await start('killed', tillOf(library, { fee: 2 }));
    expect(await second.machines.box.pay(8)).toBe(CENTS - 10);
  });

  test.each([
    ["the command 'pay'", { fee: 2 }, 'replayEditedCommands', {}],
    ['the initial state', { first: 5000 }, 'close it cleanly', {}],
    ['the initial state', { first: 5000 }, 'close it cleanly', { replayEditedCommands: true }],
  ])(
    'do not run if %s is edited, and stay in the log: %j %s %j',
    async (what, edit, advice, more) => {
      const { start } = await stored();
      // The second start must not take the first one's code for the original.
      for (let left = 2; left > 0; left--) {
        const edited = await start('killed', tillOf(library, edit), more);
        await expect(edited.machines.box.pay(1)).rejects.toMatchObject({
          code: 'ERR_STATE_MACHINE',
          message: expect.stringMatching(`${what}.*${advice}`),
        });
        await edited.keys('app').set('works', true);
        expect(keysVersionOf(edited)).toBe(17);
        await edited.close();
      }
      await expectConverted(await start('killed', tillOf(library)));
    },
  );

  test('need their machine until the conversion, which a held release defers', async () => {
    const { start } = await stored();
    const without = () => start('killed', null);
    await expect(without()).rejects.toThrow('cannot be left out');
    const held = await start('killed', tillOf(library), { holdVersions: true });
    expect(await held.machines.box.cents()).toBe(CENTS);
    await held.ready();
    expect(keysVersionOf(held)).toBe(17);
    await held.close();
    await expect(without()).rejects.toThrow('cannot be left out');
    const converting = await start('killed', tillOf(library));
    await expectConverted(converting);
    await converting.close();
    const lacking = await without();
    await lacking.ready();
    await lacking.close();
    expect(await (await start('killed', tillOf(library))).machines.box.cents()).toBe(CENTS);
  });

  test('run through edited functions with replayEditedCommands', async () => {
    const { start } = await stored();
    const edited = tillOf(library, { fee: 2 });
    await expectConverted(await start('killed', edited, { replayEditedCommands: true }), CENTS - 1);
  });
});

describe('a member without a record of the earlier build', () => {
  test('runs no logged command until replayEditedCommands allows it', async () => {
    const { root, start } = await stored();
    rmSync(join(root, 'killed', 'machines.json'));
    const unsure = await start('killed', tillOf(library));
    await expect(unsure.machines.box.pay(1)).rejects.toThrow(/nothing records.*replayEdited/);
    await unsure.close();
    await expectConverted(await start('killed', tillOf(library), { replayEditedCommands: true }));
  });

  test('opens a snapshot, and fires a due timer after the conversion', async () => {
    const { lines, root, start } = await stored({ laterMs: 2 * HOUR_MS });
    rmSync(join(root, 'closed', 'machines.json'));
    const cluster = await start('closed', tillOf(library));
    await expect.poll(() => cluster.machines.box.cents(), PATIENTLY).toBe(CENTS - 1);
    await expectConverted(cluster, CENTS - 1);
    expect(lines).toEqual([]);
  });

  test('gets the record from recover', async () => {
    const { members, root, start } = await stored();
    await recover(join(root, 'killed'), join(root, 'new'), { cluster: 'new', ...members[0] });
    const edited = await start('new', tillOf(library, { fee: 2 }), { name: 'new' });
    await expect(edited.machines.box.pay(1)).rejects.toThrow(/'pay', which differs/);
    await edited.close();
    await expectConverted(await start('new', tillOf(library), { name: 'new' }));
  });

  test('is restored at version 17 if the release is held', async () => {
    const { members, root, start } = await stored();
    await recover(join(root, 'killed'), join(root, 'new'), { cluster: 'new', ...members[0] });
    const held = await start('new', tillOf(library), { name: 'new', holdVersions: true });
    expect(await held.machines.box.pay(9)).toBe(CENTS - 10);
    expect(keysVersionOf(held)).toBe(17);
  });

  test.each([
    [1, new RegExp(`^${CENTS - 10}$`)],
    [2, /suspended.*'pay', which differs/],
  ])('learns from upgraded members whether the fee %i is an edit', async (fee, outcome) => {
    // The absence of c delays the conversion.
    const { lines, start } = await stored({ ids: 'abcd' });
    const [a] = await Promise.all([...'ab'].map((id) => start(id, tillOf(library), { id })));
    const d = await start('d', tillOf(library, { fee }), { id: 'd' });
    expect(await d.machines.box.cents()).toBe(CENTS);
    await a.machines.box.pay(9);
    const answer = await d.machines.box.cents().catch(() => 'none');
    expect(lines.find((line) => line.includes('is suspended')) ?? String(answer)).toMatch(outcome);
  });

  test('learns the code and the fields from a member of 0.8.0', async () => {
    const root = unpack('conversions-2510727');
    const { code } = JSON.parse(readFileSync(join(root, 'a/machines.json'), 'utf8')).machines[0];
    const box = tillOf(library, { fee: 2 });
    const machine = new ClusterMachine(await KvMachine.create(), new Map([['box', box]]));
    const latest = new Map([['a', { phase: 'member', code: [['box', code]] }]]);
    new PeerVersions({ machine }, { latest });
    expect(machine.earlier).toEqual([['box', { code, deletedFields: ['cents'] }]]);
    const { earlier } = machine.definedPart('box');
    expect(earlier.editedCalls(1)).toEqual(["command 'pay'", "timer 'charge'"]);
  });
});

describe('after a clean close, edited functions', () => {
  const Edited = tillOf(library, { fee: 2 });

  test('open, and a timer that is due fires after the conversion', async () => {
    const { lines, start } = await stored({ laterMs: 2 * HOUR_MS });
    const cluster = await start('closed', Edited);
    await expect.poll(() => cluster.machines.box.cents(), PATIENTLY).toBe(CENTS - 2);
    await expectConverted(cluster, CENTS - 2);
    expect(lines).toEqual([]);
  });

  test('refuse commands with the cause while the release is held', async () => {
    const { lines, start } = await stored();
    const held = await start('closed', Edited, { holdVersions: true });
    await expect(held.machines.box.pay(1, { timeoutMs: 5000 })).rejects.toMatchObject({
      code: 'ERR_STATE_MACHINE',
      outcome: 'not-applied',
      message: expect.stringMatching(/coxswain activate.*replayEditedCommands/),
    });
    await expect.poll(() => lines.join(), PATIENTLY).toContain('takes no commands');
    expect([await held.machines.box.cents(), keysVersionOf(held)]).toEqual([CENTS, 17]);
    await held.close();
    const allowed = await start('closed', Edited, {
      holdVersions: true,
      replayEditedCommands: true,
    });
    expect(await allowed.machines.box.pay(8)).toBe(CENTS - 10);
  });

  test('take no call and fire no timer until the last member is back', async () => {
    const { lines, start } = await stored({ laterMs: 2 * HOUR_MS, ids: 'abc' });
    const [a] = await Promise.all([...'ab'].map((id) => start(id, Edited, { id })));
    await expect.poll(() => a.keys('app').get('brief'), PATIENTLY).toBeUndefined();
    await expect(a.machines.box.pay(1, { timeoutMs: 1000 })).rejects.toBeDefined();
    expect(await a.machines.box.cents()).toBe(CENTS);
    await start('c', Edited, { id: 'c' });
    await expect.poll(() => a.machines.box.cents(), PATIENTLY).toBeLessThan(CENTS);
    await expect(a.machines.box.spoil()).rejects.toThrow('spoiled');
    expect(await a.machines.box.cents()).toBeGreaterThan(CENTS - 100);
    expect(lines.filter((line) => /suspended|diverged/.test(line))).toEqual([]);
  });
});

test('an object in two rows blocks the conversion, until migrate repairs that', async () => {
  const { lines, start } = await stored();
  const blocked = await start('shared', usersOf(library));
  const words = /cannot be converted.*state\.by(Id|Mail)\.get.*same object/;
  await expect(blocked.machines.box.add({ id: 2, mail: 'bo' })).rejects.toThrow(words);
  expect((await blocked.machines.box.all()).byId.size).toBe(1);
  expect(lines).toEqual([expect.stringMatching(words)]);
  expect(keysVersionOf(blocked)).toBe(17);
  await blocked.close();

  const migrate = ({ byId, byMail }) => ({
    byId,
    byMail: new Map([...byMail].map(([mail, { id }]) => [mail, id])),
  });
  const repaired = await start('shared', usersOf(library, { previous: usersOf(library), migrate }));
  expect((await repaired.machines.box.all()).byMail).toEqual(new Map([['ann@example.com', 1]]));
  await expect.poll(() => keysVersionOf(repaired), PATIENTLY).toBeGreaterThan(17);
});

describe('a logged command that has stored', () => {
  /** Replays the payment of the killed till through `pay`. */
  async function replayed(pay, more = {}) {
    const { lines, start } = await stored();
    const parts = {
      state: () => ({ cents: 1000 }),
      commands: { pay, spoil() {}, schedule() {}, ...more },
      queries: { all: (till) => till },
    };
    const open = (box) => start('killed', box, { replayEditedCommands: true });
    return { cluster: await open(library.defineMachine(parts)), lines, open, parts };
  }

  test('a row over 1 MiB blocks the conversion, until migrate splits it', async () => {
    const receipt = { lines: [...'ab'].map((letter) => letter.repeat(600_000)) };
    const { cluster, open, parts } = await replayed((till) => {
      till.receipts = [structuredClone(receipt)];
    });
    const words = /cannot be converted: state\.receipts\[0\] takes 12\d{5} bytes/;
    await expect(cluster.machines.box.spoil()).rejects.toThrow(words);
    expect(await cluster.machines.box.all()).toEqual({ cents: 1000, receipts: [receipt] });
    expect(keysVersionOf(cluster)).toBe(17);
    await cluster.close();

    const migrate = ({ cents, receipts }) => ({ cents, receipts: receipts[0].lines });
    const state = () => ({ cents: 1000, receipts: undefined });
    const previous = library.defineMachine({ ...parts, state });
    const repaired = await open(library.defineMachine({ ...parts, state, previous, migrate }));
    await repaired.machines.box.spoil();
    expect((await repaired.machines.box.all()).receipts).toEqual(receipt.lines);
  });

  const shareDate = (till) => {
    const at = new Date(0);
    till.days = [{ at }, { at }];
  };

  test('one Date in two rows blocks the conversion, if a command may change it', async () => {
    const { cluster } = await replayed(shareDate, { delay: (till) => till.days[0].at.setTime(1) });
    const words = /state\.days\[1\] and state\.days\[0\] hold the same Date.*'delay'/;
    await expect(cluster.machines.box.delay()).rejects.toThrow(words);
  });

  test('one Date in two rows is converted with a warning otherwise', async () => {
    const { cluster, lines } = await replayed(shareDate);
    await expect.poll(() => keysVersionOf(cluster), PATIENTLY).toBeGreaterThan(17);
    await cluster.machines.box.spoil();
    expect(lines.join()).toMatch(/days\[1\] and state\.days\[0\] hold the same Date.*own copy/);
  });
});

describe('a field that a command has deleted', () => {
  const optional = { state: () => ({ visits: 0, lock: undefined }) };

  test('blocks the conversion, until it is declared as undefined', async () => {
    const { start } = await stored();
    const blocked = await start('legacy', doorOf(library));
    await expect(blocked.machines.box.visit()).rejects.toThrow(/state\.lock.*as undefined/);
    expect(await blocked.machines.box.all()).toStrictEqual({ visits: 0 });
    await blocked.close();
    expect(await (await start('legacy', doorOf(library, optional))).machines.box.visit()).toBe(1);
  });

  test('does not return in a transactional machine, while a new field is created', async () => {
    const { lines, start } = await stored();
    const Door = doorOf(library, { state: () => ({ visits: 0, lock: 'closed', added: 7 }) });
    for (const visits of [1, 2, 3]) {
      const cluster = await start('transactional', Door);
      await expect.poll(() => keysVersionOf(cluster), PATIENTLY).toBeGreaterThan(17);
      expect(await cluster.machines.box.visit()).toBe(visits);
      expect(await cluster.machines.box.all()).toStrictEqual({ visits, added: 7 });
      await expect.poll(() => lines.join(), PATIENTLY).toMatch(/state\.lock is declared, but/);
      await cluster.close();
    }
  });

  test('does not return on a member that has only a snapshot', async () => {
    const { root, start } = await stored();
    const first = await start('transactional', doorOf(library));
    await first.machines.box.visit();
    await first.node.takeSnapshot();
    await first.close();
    rmSync(join(root, 'transactional', 'machines.json'));
    expect(await (await start('transactional', doorOf(library))).machines.box.visit()).toBe(2);
  });

  test('does not return in data of 0.8.0 without a record', async () => {
    const { root, start } = await stored();
    rmSync(join(root, 'transactional', 'machines.json'));
    for (const visits of [1, 2]) {
      const cluster = await start('transactional', doorOf(library));
      expect(await cluster.machines.box.visit()).toBe(visits);
      await cluster.close();
    }
  });

  test('blocks the conversion of data without a record', async () => {
    const { root, start } = await stored();
    rmSync(join(root, 'legacy', 'machines.json'));
    const blocked = await start('legacy', doorOf(library));
    await expect(blocked.machines.box.visit()).rejects.toThrow(/state\.lock.*as undefined/);
  });

  test('does not return in the next version', async () => {
    const { start } = await stored();
    const cluster = await start('transactional', doorOf(library, { previous: doorOf(library) }));
    expect(await cluster.machines.box.visit()).toBe(1);
    expect(await cluster.machines.box.all()).toStrictEqual({ visits: 1 });
  });

  test('is created again by a later release, once it has been declared as undefined', async () => {
    const { root, start } = await stored();
    const first = await start('transactional', doorOf(library, optional));
    const record = () => readFileSync(join(root, 'transactional', 'machines.json'), 'utf8');
    await expect.poll(record, PATIENTLY).toContain('"deletedFields":[]');
    await first.close();
    expect(await (await start('transactional', doorOf(library))).machines.box.visit()).toBe(0);
  });
});
