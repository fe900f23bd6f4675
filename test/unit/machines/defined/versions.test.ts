// Releases of a defined machine in `replayMachine`: `version`, `since` and `migrate`.
import { combineMachines, defineMachine, partOf, replayMachine } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { describe, expect, test } from 'vitest';
import { faultOf, startCluster, type Untyped } from '../../../support/defined/bank.ts';

const state = () => ({ total: 0, steps: [] as number[] });
const add = (sums, amount: number) => (sums.total += amount);
const clear = (sums) => (sums.total = 0);
const First = defineMachine({ state, commands: { add }, queries: { all: (sums) => sums } });
const Second = defineMachine({
  state: () => ({ total: 0, steps: [1] }),
  previous: First,
  migrate: (sums, from) => void sums.steps.push(from),
  commands: { add, clear },
  queries: { all: (sums) => sums },
});
const Third = defineMachine({
  state: () => ({ total: 0, steps: [1, 2] }),
  previous: Second,
  migrate: (sums, from) => ({ total: sums.total * 100, steps: [...sums.steps, from] }),
  commands: { add, clear: { since: 2, run: clear } },
  queries: { all: (sums) => sums, cents: { since: 3, run: (sums) => sums.total } },
});
const REFUSED = { code: 'ERR_VERSION_UNSUPPORTED', outcome: 'not-applied', retryable: true };

describe('a new version of a defined machine', () => {
  test('is refused by old and new members until all have it, and then migrates once', async () => {
    const upgraded = new Set(['a']);
    const { cluster } = await startCluster((id) => (upgraded.has(id) ? Third : First));
    await First.on(cluster.node('b')).add(5);
    const session = await cluster.node('b').openSession();
    await expect(Third.on(session).clear()).rejects.toMatchObject(REFUSED);
    const soon = { timeoutMs: 200 };
    await expect(Third.on(cluster.node('a')).cents(undefined, soon)).rejects.toMatchObject({
      retryable: true,
    });
    for (const node of cluster.nodes) {
      expect(await First.on(node).all()).toEqual({ total: 5, steps: [] });
    }
    await cluster.node('c').takeSnapshot();
    for (const id of ['b', 'c']) {
      upgraded.add(id);
      await cluster.stop(id);
      await cluster.start(id);
    }
    for (const node of cluster.nodes) {
      await expect
        .poll(() => Third.on(node).all(), { timeout: 30_000 })
        .toEqual({ total: 500, steps: [1, 2] });
    }
    expect(await Third.on(cluster.node('b')).clear()).toBe(0);
  });

  test('takes its first calls in a cluster that has just begun', async () => {
    const sums = Third.on((await startCluster(Third)).leader);
    expect(await Promise.all([sums.clear(), sums.cents()])).toEqual([0, 0]);
  });

  test('migrates in an idle combined machine whose other part logs a command first', async () => {
    const create = async () => {
      const parts = { kv: await KvMachine.create({ keepVersions: 3 }), sums: replayMachine(Third) };
      return combineMachines(parts, [{ kv: 17, sums: 3 }]);
    };
    const { leader } = await startCluster(Third, { size: 1, stateMachine: create });
    expect(await Third.on(partOf<Untyped, Untyped>(leader, 'sums') as typeof leader).cents()).toBe(
      0,
    );
  });

  test('does not migrate again after a restore', async () => {
    const { cluster, leader } = await startCluster(Third, { size: 1 });
    await Third.on(leader).clear();
    await leader.takeSnapshot();
    await cluster.stop('a');
    const sums = Third.on(await cluster.start('a'));
    await sums.add(1);
    expect(await sums.all()).toEqual({ total: 1, steps: [1, 2] });
  });

  test('stops an old member at a command that was added without since', async () => {
    const Careless = defineMachine({ state, commands: { add, clear } });
    const { cluster } = await startCluster((id) => (id === 'c' ? First : Careless));
    const fault = faultOf(cluster.node('c'));
    await Careless.on(cluster.node('a'))
      .clear()
      .catch(() => undefined);
    expect((await fault).message).toContain("the log has the command 'clear'");
  });

  test('has snapshots that older code refuses', async () => {
    const newer = Third.create();
    newer.apply(Third.call('add', 1), { machineVersion: 3 } as Untyped);
    const restored = First.create().restore(newer.snapshot() as Untyped, {} as Untyped);
    await expect(restored).rejects.toThrow('the snapshot has version 3, but this build supports 1');
  });
});
