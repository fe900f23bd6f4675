import { MemoryNetwork, MemoryStorage, RaftNode } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { NOT_ADDED, nodeLogger } from '../../../src/cluster/member/node-logger.ts';

/** Returns what a real node logs through the adapter in its first minute alone. */
async function logOf(listed: number, options: object) {
  const clock = new ManualClock();
  const lines: { level: string; count?: number; reason?: string }[] = [];
  const at = (level: string) => (fields: object) => void lines.push({ level, ...fields });
  const logger = { debug() {}, info: at('info'), warn: at('warn'), error: at('error') };
  const node = await RaftNode.open({
    cluster: 'shop',
    id: 'a',
    address: 'a',
    stateMachine: await KvMachine.create(),
    storage: new MemoryStorage(),
    transport: new MemoryNetwork({ clock }).transport('a'),
    logger: nodeLogger(logger, listed),
    clock,
    ...options,
  });
  onTestFinished(() => clock.run(node.close()));
  await clock.advance(60_000);
  return { lines, status: node.status() };
}

const bootstrap = [...'ab'].map((id) => ({ id, address: id }));

test.each([
  [3, 'info'],
  [2, 'warn'],
])('two voters of %i listed members are logged as %s', async (listed, level) => {
  const { lines, status } = await logOf(listed, { bootstrap });
  expect(lines.filter(({ count }) => count === 2)).toMatchObject([{ level }]);
  expect(lines.map(({ reason }) => reason)).not.toContain(NOT_ADDED);
  expect(status.waitsToBeAdded).toBe(false);
});

test('a member that waits to be added is not advised to call changeMembers', async () => {
  const { lines, status } = await logOf(3, { join: true });
  expect(lines).toContainEqual({ level: 'warn', reason: NOT_ADDED });
  expect(JSON.stringify(lines)).not.toContain('changeMembers({');
  expect(status.waitsToBeAdded).toBe(true);
});
