// `LargeMap.update`, when its callback writes through the map.
import { defineMachine, LargeMap, replayMachine } from 'coxswain';
import { releaseSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';

const twoAccounts = () =>
  new LargeMap([
    ['ann', { cents: 10 }],
    ['ben', { cents: 10 }],
  ]);
const add = (account, cents) => Object.assign(account, { cents: account.cents + cents });
const credit = (map, key, cents) => map.update(key, (account) => add(account, cents));

test.each([
  ['updates another key', (map, ann) => credit(map, 'ben', 3) && add(ann, -3), [7, 13]],
  ['only updates the same key', (map) => credit(map, 'ann', 3), [13, 10]],
  ['only sets the same key', (map, ann) => map.set('ann', { cents: ann.cents + 1 }), [11, 10]],
  ['sets its own object, and goes on', (map, ann) => map.set('ann', ann) && ann.cents++, [11, 10]],
  ['sets a copy of its object', (map, ann) => ann.cents++ && map.set('ann', { ...ann }), [11, 10]],
  ['deletes the key', (map, ann) => ann.cents-- && map.delete('ann'), [undefined, 10]],
  ['clears the map', (map) => map.clear(), [undefined, undefined]],
  ['reads the key', (map, ann) => add(add(ann, -9), map.get('ann').cents), [11, 10]],
])('no write is lost if the callback of update %s', (_, change, expected) => {
  const map = twoAccounts();
  expect(map.update('ann', (ann) => change(map, ann))).toBe(true);
  expect([map.get('ann')?.cents, map.get('ben')?.cents]).toEqual(expected);
});

test.each([
  ['a debit after a credit', (map, ann) => credit(map, 'ann', 3) && add(ann, -3)],
  ['two equal credits', (map, ann) => add(ann, 3) && credit(map, 'ann', 3)],
  ['a debit before a set', (map, ann) => add(ann, -3) && map.set('ann', { cents: 13 })],
  [
    'a credit two calls deep',
    (map, ann) => ann.cents-- && map.update('ben', () => credit(map, 'ann', 1)),
  ],
])('update refuses %s on one key, and leaves the entry as it was', (_, change) => {
  const map = twoAccounts();
  expect(() => map.update('ann', (ann) => change(map, ann))).toThrow(
    expect.objectContaining({ code: 'ERR_CONDITION', message: expect.stringContaining('"ann"') }),
  );
  expect(map).toEqual(twoAccounts());
  expect(credit(map, 'ann', 1) && map.get('ann')).toEqual({ cents: 11 });
});

const Bank = defineMachine({
  state: twoAccounts,
  commands: {
    pay: (map, to) => map.update('ann', (ann) => credit(map, to, 3) && add(ann, -3)),
  },
  queries: { balance: (map) => map.get('ann').cents },
});

test('outside openCluster, a log replays by the old rule of update, with one warning', () => {
  const machine = replayMachine(Bank);
  const warnings = [];
  machine.memberStarted({ logger: { warn: (_, message) => warnings.push(message) } });
  for (const index of [1, 2]) machine.apply(Bank.call('pay', 'ann'), { index, machineVersion: 1 });
  expect(machine.state.get('ann')).toEqual({ cents: 4 });
  expect(warnings).toEqual([expect.stringContaining('update has overwritten that write')]);
});

test('releaseSuite runs update by the rule of openCluster', async () => {
  const Checked = defineMachine({
    previous: Bank,
    state: twoAccounts,
    commands: { pay: () => true },
  });
  const after = releaseSuite(Bank, Checked, { commands: [Bank.call('pay', 'ann')] }).at(-1);
  const cause = 'was written inside its own update';
  await expect(after.run()).rejects.toThrow(new RegExp(`the earlier build throws .*${cause}`));
});
