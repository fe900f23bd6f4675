// Contents that refer to bytes which the machine already has.
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const SETTINGS = { keepRevisions: 1, keepVersions: 1 };
const LONG = 'abcdefghij'.repeat(200);

function compose(...contents) {
  const writes = contents.map((_, at) => ({ namespace: 'n', key: `joined ${at}` }));
  const transaction = { type: 'write', writes };
  return {
    type: 'compose',
    transaction,
    contents: contents.map((parts, write) => ({ write, parts })),
  };
}

const range = (from, to) => ({ namespace: 'n', key: 'a', version: 1, revision: 1, from, to });

async function machineWith(text) {
  const machine = await TestMachine.create(SETTINGS);
  machine.set('a', text);
  return machine;
}

test('a composed content is like a written one, also when its parts are gone', async () => {
  const [composed, plain] = [await machineWith(LONG), await machineWith(LONG)];
  const result = composed.apply(compose([Buffer.from('<'), range(0, 2000), range(1, 3)]));
  expect(result).toEqual(plain.set('joined 0', `<${LONG}bc`));
  for (const each of [composed, plain]) for (const text of '123') each.set('a', text);
  for (const each of [composed, await composed.copy(SETTINGS)]) {
    expect(each.list()).toEqual(plain.list());
    expect(each.machine.digest()).toBe(plain.machine.digest());
  }
});

test('a reference is refused if a new version has the number of the old one', async () => {
  const machine = await machineWith('old');
  machine.write([{ key: 'a', delete: true }]);
  machine.set('b', '');
  expect(machine.set('a', 'new')).toMatchObject({ versions: [1] });
  expect(machine.apply(compose([range(0, 3)]))).toMatchObject({ reason: 'missing', key: 'a' });
});

test.each([
  ['a range behind the end', [[range(0, 2 ** 20 + 1)]], 'outside of its content'],
  ['a write that has received nothing', [[{ received: 0 }]], 'a part is'],
  ['more than a content may have', [Array(5).fill(range(0, 2 ** 20))], 'content is at most'],
  ['too much in all', Array(65).fill([range(0, 1)]), 'refers to at most'],
])('a reference to %s is invalid', async (_, contents, text) => {
  const machine = await machineWith('x'.repeat(2 ** 20));
  const refusal = { ok: false, reason: 'invalid', message: expect.stringContaining(text) };
  expect(machine.apply(compose(...contents))).toEqual(refusal);
});

test.each([1, 5])('machine version %i does not know the command compose', async (version) => {
  const machine = await TestMachine.create();
  machine.machineVersion = version;
  const refusal = { ok: false, reason: 'invalid', message: 'there is no such type of command' };
  expect(machine.apply(compose([Buffer.from('x')]))).toEqual(refusal);
});
