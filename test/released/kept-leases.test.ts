// The write with which `coxswain services drain` of 0.8.0 changes a key, and leaves it its lease.
import { KvMachine } from 'coxswain/kv';
import { expect, test } from 'vitest';

const WRITE = { namespace: 'services', key: 'stock/a', content: Buffer.from('1') };

test.each([
  [1, true, 'stays'],
  [16, false, 'goes'],
  [17, true, 'goes'],
])(
  'in version %i, keepsLease is accepted: %s, and the key %s',
  async (machineVersion, ok, fate) => {
    const machine = await KvMachine.create();
    let index = 0;
    const apply = (command) =>
      machine.apply(command, {
        index: ++index,
        term: 1,
        timeMs: 1,
        machineVersion,
        random: () => 0,
      });
    const { lease } = apply({ type: 'grant', ttlMs: 1000 });
    apply({ type: 'write', writes: [{ ...WRITE, lease }] });
    expect(apply({ type: 'write', writes: [{ ...WRITE, keepsLease: true }] }).ok).toBe(ok);
    apply({ type: 'revoke', lease });
    expect(machine.siteLog.latest(WRITE.namespace, WRITE.key).deleted).toBe(fate === 'goes');
  },
);
