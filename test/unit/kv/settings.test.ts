// What is kept is a part of the state: members that were started with other settings stay equal.
import { type KvCommand, KvMachine } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

/** What a leader does after it has applied entries. Whether it asked for anything. */
function lead(leader: TestMachine, all: readonly TestMachine[]): boolean {
  const context = { machineVersion: 2, members: all.length };
  const command = leader.machine.ownCommand(context) as KvCommand | undefined;
  if (command === undefined) return false;
  for (const each of all) expect(each.apply(command)).toMatchObject({ ok: true });
  return true;
}

const settle = (leader: TestMachine, all: readonly TestMachine[]) => {
  while (lead(leader, all));
};

function versionsOf({ machine }: TestMachine, key = 'a'): number {
  return machine.query({ type: 'history', namespace: 'n', key, limit: 1000 }).versions.length;
}

const few = { keepRevisions: 1, keepVersions: 2 };
const many = { keepRevisions: 1, keepVersions: 5 };

test('a member that was started with other settings uses those of the cluster', async () => {
  const old = await TestMachine.create(many);
  const other = await TestMachine.create(few);
  settle(old, [old, other]);
  for (let at = 0; at < 9; at++) for (const each of [old, other]) each.set('a', `${at}`);
  expect([old, other].map((each) => versionsOf(each))).toEqual([5, 5]);
  expect(other.machine.digest()).toBe(old.machine.digest());
  expect(other.machine.settings).toEqual(old.machine.settings);
});

test('a new leader can raise settings by its start options, but not lower them', async () => {
  const old = [await TestMachine.create(few), await TestMachine.create(few)] as const;
  settle(old[0], old);
  const next = await old[0].copy(many);
  const all = [next, old[1]] as const;
  settle(old[1], all);
  expect(next.machine.settings.keepVersions).toBe(2);
  settle(next, all);
  expect(old[1].machine.settings.keepVersions).toBe(5);
  expect(lead(old[1], all)).toBe(false);
  for (let at = 0; at < 9; at++) for (const each of all) each.set('a', `${at}`);
  expect(all.map((each) => versionsOf(each))).toEqual([5, 5]);
  expect(next.machine.digest()).toBe(old[1].machine.digest());
});

test('changed settings stay, whoever leads or restarts', async () => {
  const all = [await TestMachine.create(many), await TestMachine.create(many)] as const;
  settle(all[0], all);
  for (let at = 0; at < 9; at++) for (const each of all) each.set('a', `${at}`);
  for (const each of all) each.apply({ type: 'configure', settings: { keepVersions: 3 } });
  expect(all.map((each) => versionsOf(each))).toEqual([3, 3]);
  const again = await all[0].copy(many);
  expect(lead(again, [again, all[1]])).toBe(false);
  expect(lead(again, [again])).toBe(false);
  expect(again.machine.settings.keepVersions).toBe(3);
});

test('a cluster of one member uses the settings that it is started with', async () => {
  const first = await TestMachine.create({ ...many, site: 'phone@1' });
  settle(first, [first]);
  const less = await first.copy(few);
  settle(less, [less]);
  expect(less.machine.settings).toMatchObject({ keepVersions: 2, site: 'phone@1' });
  const bare = await less.copy({});
  expect(lead(bare, [bare])).toBe(false);
  expect(bare.machine.settings).toEqual(less.machine.settings);
});

test('settings that two leaders propose at the same time are adopted once', async () => {
  const machine = await TestMachine.create(many);
  settle(machine, [machine]);
  const { settings } = machine.machine;
  machine.apply({ type: 'configure', settings: few, adopts: 0 });
  expect(machine.machine.settings).toEqual(settings);
});

test.each([
  [15, 7],
  [14, 5],
])('version %i: a change to 7 that overtakes start settings leaves %i', async (version, left) => {
  const old = await TestMachine.create(few);
  old.machineVersion = version;
  settle(old, [old]);
  const leader = await old.copy({ ...many, keepRevisions: 9 });
  leader.term++;
  const overtaken = leader.machine.ownCommand({ machineVersion: version, members: 2 });
  leader.apply({ type: 'configure', settings: { keepVersions: 7 } });
  const all = [leader, await leader.copy(few)];
  for (const each of all) each.apply(overtaken);
  expect(lead(leader, all)).toBe(false);
  expect(leader.machine.settings).toMatchObject({ keepVersions: left, keepRevisions: 9 });
  expect(all[1].machine.digest()).toBe(leader.machine.digest());
});

test.each([
  ['to another value', 3, 18, 2],
  ['to the value that it had', 2, 18, 2],
  ['in a cluster of one member', 3, 18, 1],
  ['by the release before', 3, 17, 2],
])(
  'no later leader overrides a setting that was changed %s',
  async (_, value, version, members) => {
    const old = await TestMachine.create(few);
    old.machineVersion = version;
    settle(old, [old]);
    old.apply({ type: 'configure', settings: { keepVersions: value } });
    old.term++;
    old.set('a', 'begins the term');
    const all = [await old.copy({ ...many, keepRevisions: 9 }), old].slice(0, members);
    for (const each of all) Object.assign(each, { term: each.term + 1, machineVersion: 18 });
    settle(all[0], all);
    expect(all[0].machine.settings).toMatchObject({ keepVersions: value, keepRevisions: 9 });
    expect(new Set(all.map(({ machine }) => machine.digest())).size).toBe(1);
  },
);

test.each([
  [17, 5],
  [18, 3],
])('version %i: logged start settings of a later term leave %i', async (version, left) => {
  const member = await TestMachine.create(few);
  member.machineVersion = version;
  settle(member, [member]);
  member.apply({ type: 'configure', settings: { keepVersions: 3 } });
  member.term++;
  member.apply({ type: 'configure', settings: many, adopts: 1 });
  expect(member.machine.settings.keepVersions).toBe(left);
});

test('a copy of a site that was named by a change can start under another name', async () => {
  const first = await TestMachine.create();
  settle(first, [first]);
  first.apply({ type: 'configure', settings: { site: 'eu@1' } });
  const copy = await first.copy({ site: 'us@1' });
  copy.term++;
  settle(copy, [copy]);
  expect(copy.machine.settings.site).toBe('us@1');
});

test('a rename before any write and the first settings leaves all members equal', async () => {
  const starts = [{ site: 'a@1' }, { site: 'b@1' }, {}];
  const all = await Promise.all(starts.map((each) => TestMachine.create(each)));
  for (const each of all) {
    each.apply({ type: 'configure', settings: { site: 'eu@1' } });
    each.term++;
  }
  settle(all[0], all);
  expect(new Set(all.map(({ machine }) => machine.digest())).size).toBe(1);
  expect(all[0].machine.settings.site).toBe('eu@1');
});

test.each([{ keepVersion: 5 }, { keepVersions: 0 }, { site: 'nobody' }])(
  'the settings %j are refused, and the error names the wrong one',
  async (settings) => {
    const [name] = Object.keys(settings);
    const expected = { code: 'ERR_INVALID_OPTION', message: expect.stringContaining(`${name}`) };
    await expect(KvMachine.create(settings)).rejects.toMatchObject(expected);
    const machine = await TestMachine.create();
    const result = machine.apply({ type: 'configure', settings });
    expect(result).toMatchObject({ ok: false, message: expected.message });
  },
);

test('keepBytes limits the history, and the oldest versions go first', async () => {
  const bytes = 10_000;
  const machine = await TestMachine.create({ keepBytes: 20 * bytes });
  const text = 'x'.repeat(bytes - 256);
  for (let at = 0; at < 8; at++) machine.set('quiet', text);
  for (let at = 0; at < 500; at++) {
    machine.set('busy', text);
    const [quiet, busy] = [versionsOf(machine, 'quiet'), versionsOf(machine, 'busy')];
    // One more is current, and one was replaced just now.
    expect(quiet + busy).toBeLessThanOrEqual(20 + 3);
  }
  // Half of the room is for versions that `keepVersions` keeps.
  expect(versionsOf(machine, 'quiet')).toBeGreaterThan(1);
  expect(versionsOf(machine, 'busy')).toBeGreaterThan(5);
  const copy = await machine.copy({ keepBytes: 20 * bytes });
  for (const each of [machine, copy]) for (let at = 0; at < 50; at++) each.set('busy', text);
  expect(copy.machine.digest()).toBe(machine.machine.digest());
});
