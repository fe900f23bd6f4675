// A log that was written by an earlier release has the same keys, versions and revisions in a later
// one, whenever the members were upgraded.
import type { KvCommand, Received } from 'coxswain/kv';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KEYS, nameOf, oldCommand, received } from '../../support/kv/commands.ts';
import { TestMachine } from '../../support/kv/machine.ts';
import { checkAsync } from '../../support/versions/runs.ts';

type Step = KvCommand | { readonly key: string; readonly take: Received['take'] };

const take = fc.constantFrom('source' as const, 'target' as const, 'merged' as const);
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 4, arbitrary: oldCommand },
  fc.record({ key: fc.constantFrom(...KEYS), take }),
);

function stateOf({ machine }: TestMachine): unknown {
  return KEYS.map((key) => {
    const { versions } = machine.query({ type: 'history', ...nameOf(key), limit: 100 });
    return versions.map(({ content, deleted, revision, version }) => {
      return [version, revision, deleted, content && [...content]];
    });
  });
}

test.each([3, 4, 5, 6])(
  'a log gives the same versions whenever machine version %i comes into force',
  async (version) => {
    const logs = fc.tuple(fc.array(step, { maxLength: 40 }), fc.nat(40));
    await checkAsync(logs, async ([steps, upgradedAt]) => {
      const settings = { site: 'us@1', keepRevisions: 8, keepVersions: 2, maxPins: 3 };
      const [old, upgraded] = [
        await TestMachine.create(settings),
        await TestMachine.create(settings),
      ];
      const other = await TestMachine.create({ site: 'eu@1' });
      old.machineVersion = version - 1;
      for (const [at, step] of steps.entries()) {
        upgraded.machineVersion = at < upgradedAt ? version - 1 : version;
        const command = 'take' in step ? received(old, other, step.key, step.take) : step;
        expect(upgraded.apply(command)).toEqual(old.apply(command));
        expect(stateOf(upgraded)).toEqual(stateOf(old));
        if (at < upgradedAt) expect(upgraded.machine.digest()).toBe(old.machine.digest());
      }
    });
  },
);

test('a snapshot has format 7 at every machine version, and restores the same state', async () => {
  const machine = await TestMachine.create({ site: 'eu@1' });
  for (let at = 0; at < 17; at++) {
    machine.machineVersion = at + 1;
    machine.set('a', `${at}`);
    const [head] = machine.machine.snapshot() as Iterable<Uint8Array>;
    expect(Buffer.from(head ?? []).includes('format\x07')).toBe(true);
    expect((await machine.copy({ site: 'eu@1' })).machine.digest()).toBe(machine.machine.digest());
  }
});

test('before machine version 4, locks are as unknown as they always were', async () => {
  const machine = await TestMachine.create();
  const content = Buffer.from('x');
  const commands = [
    { type: 'acquire', lock: 'job', claim: 'one', ttlMs: 100 },
    { type: 'renew', leases: [1] },
    {
      type: 'write',
      writes: [{ ...nameOf('a'), content }],
      conditions: [{ lock: 'job', token: 1 }],
    },
  ] as const;
  const texts = [2, 3].map((version) => {
    machine.machineVersion = version;
    return commands.map((command) => {
      const result = machine.apply(command);
      return 'message' in result ? result.message : result;
    });
  });
  const expected = [
    'there is no such type of command',
    "a command of type 'renew' has no field 'leases'; it has type, lease",
    "conditions[0]: a condition has no field 'lock'; it has namespace, key, revision",
  ];
  expect(texts).toEqual([expected, expected]);
  machine.machineVersion = 1;
  machine.apply({ type: 'grant', ttlMs: 100 });
  const renewed = machine.apply({ type: 'renew', lease: 7, leases: [1] } as KvCommand);
  expect(renewed).toMatchObject({ ok: true, lease: 7 });
  const conditions = [{ ...nameOf('a'), revision: 0, lock: 'job', token: 1 }];
  expect(machine.write([{ key: 'a', content }], { conditions })).toMatchObject({ ok: true });
});
