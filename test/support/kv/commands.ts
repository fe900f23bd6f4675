// Random commands for a KvMachine with three keys.
import type { KeyName, KvCommand, Received } from 'coxswain/kv';
import * as fc from 'fast-check';
import type { TestMachine } from './machine.ts';

export const KEYS: readonly string[] = ['a', 'b', 'c'];
export const nameOf = (key: string): KeyName => ({ namespace: 'n', key });
const name = fc.constantFrom(...KEYS).map(nameOf);
export const smallNumber: fc.Arbitrary<number> = fc.integer({ min: 1, max: 12 });
const content = fc.nat(5).map((value) => new Uint8Array([value]));
const write = fc.oneof(
  fc.record({ name, content }).map(({ content, name }) => ({ ...name, content })),
  fc
    .record({ name, content, lease: smallNumber })
    .map(({ name, ...what }) => ({ ...name, ...what })),
  fc.record({ name, rollbackTo: smallNumber }).map(({ name, ...what }) => ({ ...name, ...what })),
  name,
);
const policy = fc.oneof(fc.record({ maxVersions: fc.nat(3) }), fc.record({ maxAgeMs: fc.nat(30) }));

const site = fc.constantFrom('us@1', 'us@2', 'us@3', 'asia@1');

/** Those that machine version 2 has. */
export const oldCommand: fc.Arbitrary<KvCommand> = fc.oneof(
  { weight: 8, arbitrary: write.map((each) => ({ type: 'write', writes: [each] }) as const) },
  content.map((content) => {
    return { type: 'write', writes: KEYS.map((key) => ({ ...nameOf(key), content })) } as const;
  }),
  fc.record({ name, version: smallNumber }).map(({ name, version }) => {
    return { type: 'pin', ...name, version, tag: '' } as const;
  }),
  fc.record({ name, version: smallNumber }).map(({ name, version }) => {
    return { type: 'unpin', ...name, version } as const;
  }),
  smallNumber.map((revision) => ({ type: 'compact', revision }) as const),
  policy.map((policy) => ({ type: 'prune', namespace: 'n', policy }) as const),
  smallNumber.map((ttlMs) => ({ type: 'grant', ttlMs }) as const),
  smallNumber.map((lease) => ({ type: 'renew', lease }) as const),
  smallNumber.map((lease) => ({ type: 'revoke', lease }) as const),
  site.map((site) => ({ type: 'configure', settings: { site } }) as const),
);

const vector = fc.record({ 'us@1': fc.nat(60), 'us@2': fc.nat(60), 'eu@1': fc.nat(60) });

const lock = fc.constantFrom('l', 'm');
const acquire = fc.record({
  lock,
  claim: fc.constantFrom('1', '2', '3', '4', '5'),
  ttlMs: smallNumber,
  limit: fc.integer({ min: 1, max: 2 }),
  wait: fc.boolean(),
});

export const anyCommand: fc.Arbitrary<KvCommand> = fc.oneof(
  { weight: 12, arbitrary: oldCommand },
  fc.record({ from: site, epoch: fc.constantFrom('2', '3'), since: fc.nat(20) }).map((epoch) => {
    return { type: 'epoch', ...epoch, cluster: 'c' } as const;
  }),
  fc.record({ revision: fc.nat(60), known: vector }).map((forgotten) => {
    return { type: 'forget', ...forgotten } as const;
  }),
  { weight: 4, arbitrary: acquire.map((claim) => ({ type: 'acquire', ...claim }) as const) },
  fc.array(smallNumber, { minLength: 1, maxLength: 5 }).map((leases) => {
    return { type: 'renew', leases } as const;
  }),
);

/** Of another site's new version of that key. */
export function received(
  at: TestMachine,
  other: TestMachine,
  key: string,
  take: Received['take'],
): KvCommand {
  other.set(key, key);
  const latest = { type: 'history', ...nameOf(key), limit: 1 } as const;
  const [version] = other.machine.query(latest).versions;
  if (version === undefined) throw new Error('it was written');
  const seen = at.machine.query(latest).versions[0]?.revision ?? 0;
  const writes = [{ ...nameOf(key), received: { version, take, seen } }];
  return { type: 'write', writes } as const;
}
