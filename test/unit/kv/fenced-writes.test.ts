import { createMemoryCluster } from 'coxswain';
import { KvClient, KvMachine } from 'coxswain/kv';
import { Locks } from 'coxswain/services';
import { expect, onTestFinished, test } from 'vitest';

test('set and delete with the condition of a lock work only while it is held', async () => {
  const machine = await KvMachine.create();
  const cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine });
  onTestFinished(() => cluster.close());
  const proposer = await cluster.leader();
  const keys = new KvClient<string>({ proposer, namespace: 'reports' });
  const held = await new Locks({ proposer, grants: machine }).acquire('report');
  const { condition } = held;
  await keys.set('latest', 'in time', { condition });
  const whole = keys.set('latest', 'whole lock', { condition: held as never });
  await expect(whole).rejects.toThrow('{ condition: held.condition }');
  await held.release();

  const refused = { code: 'ERR_CONDITION', outcome: 'not-applied' };
  await expect(keys.set('latest', 'late', { condition })).rejects.toMatchObject(refused);
  await expect(keys.delete('latest', { condition })).rejects.toMatchObject(refused);
  expect((await keys.get('latest'))?.content).toBe('in time');
});
