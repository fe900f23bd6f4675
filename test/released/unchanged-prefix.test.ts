// The condition with which an import, a rollback or a deletion of 0.8.0 begins.
import { KvMachine } from 'coxswain/kv';
import { expect, test } from 'vitest';

const writeOf = (key) => ({ namespace: 'shop', key, content: Buffer.from('1') });
const COMMAND = {
  type: 'write',
  writes: [writeOf('db/min')],
  ifUnchanged: { namespace: 'shop', prefix: 'db/', revision: 0 },
};

test.each([
  [1, { ok: true }],
  [16, { reason: 'invalid', message: expect.stringContaining("has no field 'ifUnchanged'") }],
  [17, { reason: 'condition', namespace: 'shop', key: 'db/max', revision: 1 }],
])('in version %i, ifUnchanged after a write gives %j', async (machineVersion, result) => {
  const machine = await KvMachine.create();
  let index = 0;
  const apply = (command) =>
    machine.apply(command, { index: ++index, term: 1, timeMs: 1, machineVersion, random: () => 0 });
  apply({ type: 'write', writes: [writeOf('db/max')] });
  expect(apply(COMMAND)).toMatchObject(result);
});
