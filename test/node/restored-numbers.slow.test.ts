// No number that has left a bare node repeats after a restore, and the user takes no step for that.
import { join } from 'node:path';
import { combineMachines, MemoryNetwork, partOf, RaftNode } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { KvClient, KvMachine } from 'coxswain/kv';
import { recover } from 'coxswain/maintenance';
import { expect, onTestFinished, test } from 'vitest';
import { tempFolder } from '../support/open-cluster/members.ts';

const self = { id: 'a', address: 'a' };
const logger = { debug() {}, info() {}, warn() {}, error() {} };

async function open(root, cluster, { isCombined = false, site, prepare } = {}) {
  const kv = await KvMachine.create(site && { site });
  prepare?.(kv);
  const node = await RaftNode.open({
    cluster,
    ...self,
    bootstrap: [self],
    stateMachine: isCombined ? combineMachines({ kv }, [{ kv: 18 }]) : kv,
    storage: await FileStorage.open(join(root, cluster)),
    transport: new MemoryNetwork().transport('a'),
    logger,
  });
  onTestFinished(() => node.close());
  const keys = new KvClient({ proposer: isCombined ? partOf(node, 'kv') : node, namespace: 'n' });
  return { keys, kv, node };
}

async function numbersOf({ keys, node }) {
  return {
    revision: (await keys.set('k', 2)).revision,
    lease: await keys.grant(60_000),
    token: await node.whileLeader(({ fencingToken }) => fencingToken),
  };
}

/** Returns the numbers that the old cluster has given out after its backup. */
async function restoreAsGreen(root, options) {
  const first = await open(root, 'blue', options);
  await first.keys.set('k', 1);
  await first.node.backup(join(root, 'backup'));
  await Promise.all(Array.from({ length: 20 }, (_, n) => first.keys.set('lost', n)));
  await first.node.close();
  const second = await open(root, 'blue', options);
  const lost = await numbersOf(second);
  await second.node.close();
  await recover(join(root, 'backup'), join(root, 'green'), { cluster: 'green', ...self });
  return lost;
}

test.each([{}, { isCombined: true }, { site: 'eu@1' }])(
  'a restored node continues above all lost numbers, and skips only once: %j',
  async (options) => {
    const root = tempFolder();
    const lost = await restoreAsGreen(root, options);
    const green = await open(root, 'green', options);
    const numbers = await numbersOf(green);
    for (const name of Object.keys(lost)) expect(numbers[name], name).toBeGreaterThan(lost[name]);
    expect(green.kv.siteLog.closed).toEqual(options.site ? [{ site: 'eu@1', end: 1 }] : []);
    await green.node.close();
    const again = await open(root, 'green', options);
    expect((await again.keys.set('k', 3)).revision).toBe(numbers.revision + 1);
  },
);

test('a restored node still skips if its first start has failed', async () => {
  const root = tempFolder();
  const lost = await restoreAsGreen(root);
  const prepare = (kv) => {
    kv.restore = () => Promise.reject(new Error('out of memory'));
  };
  await expect(open(root, 'green', { prepare })).rejects.toThrow();
  const { revision } = await numbersOf(await open(root, 'green'));
  expect(revision).toBeGreaterThan(lost.revision);
});

test('leases of one millisecond get different IDs', async () => {
  const { keys } = await open(tempFolder(), 'blue');
  const ids = await Promise.all(Array.from({ length: 1500 }, () => keys.grant(60_000)));
  expect(new Set(ids).size).toBe(1500);
});
