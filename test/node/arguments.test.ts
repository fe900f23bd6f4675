// Calls that return a promise reject whatever is wrong with their arguments, and name it.
import { createMemoryCluster, type MemoryCluster, MemoryNetwork } from 'coxswain';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Recorder } from '../support/cluster/recorder.ts';
import { namesOption } from '../support/names-option.ts';

let cluster: MemoryCluster<string, number, void, readonly string[]>;

beforeAll(async () => {
  cluster = await createMemoryCluster({ size: 1, stateMachine: () => new Recorder() });
  await cluster.leader();
});

afterAll(() => cluster.close());

/** As a program without types would call it. */
type Loose = Record<string, (...args: readonly unknown[]) => Promise<unknown>>;

const node = () => cluster.node('a') as unknown as Loose;
const create = createMemoryCluster as unknown as (options?: unknown) => Promise<unknown>;

const cases: readonly (readonly [named: string, call: () => Promise<unknown> | undefined])[] = [
  ['propose: timoutMs', () => node()['propose']?.('x', { timoutMs: 5 })],
  ['propose: options', () => node()['propose']?.('x', null)],
  ['read: consistancy', () => node()['read']?.('x', { consistancy: 'local' })],
  ['read: consistency.maxStaleMs', () => node()['read']?.('x', { consistency: { maxStaleMs: 5 } })],
  ['openSession: timeout', () => node()['openSession']?.({ timeout: 5 })],
  ['waitFor', () => node()['waitFor']?.({ applied: 1, role: 'leader' })],
  ['waitFor', () => node()['waitFor']?.()],
  ['takeSnapshot: options', () => node()['takeSnapshot']?.(5)],
  ['changeMembers: ad', () => node()['changeMembers']?.({ ad: [] })],
  ['changeMembers: ifversion', () => node()['removeMember']?.('b', { ifversion: 1 })],
  ['transferLeadership: to', () => node()['transferLeadership']?.({ to: 'a' })],
  ['whileLeader: work', () => node()['whileLeader']?.()],
  ['close: transfr', () => node()['close']?.({ transfr: true })],
  ['close: signal', () => node()['close']?.({ signal: 5 })],
  ['leader: timeout', () => (cluster as unknown as Loose)['leader']?.({ timeout: 5 })],
  ['leader: options', () => (cluster as unknown as Loose)['leader']?.(null)],
  ['options', () => create()],
  ['sise', () => create({ sise: 3 })],
  ['stateMachine', () => create({ stateMachine: {} })],
];

describe('an invalid argument', () => {
  test.each(cases)('is refused as %s', async (named, call) => {
    const promise = call();
    expect(promise).toBeInstanceOf(Promise);
    const error = await promise?.then(undefined, (cause: unknown) => cause);
    expect(error).toMatchObject({ code: 'ERR_INVALID_OPTION', outcome: 'not-applied' });
    expect(String(error)).toMatch(namesOption(named));
  });

  test('is refused by a network, too', () => {
    const Network = MemoryNetwork as unknown as new (options: unknown) => MemoryNetwork;
    expect(() => new Network({ sed: 5 })).toThrow(/^there is no option 'sed'; accepted: clock,/);
    expect(() => new Network({ seed: '5' })).toThrow(/^seed is '5'; accepted: a number/);
  });
});
