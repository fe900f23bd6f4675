// Opening a member again with the same storage and transport after its port was taken.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryStorage, RaftNode, type Storage } from 'coxswain';
import { LevelStorage } from 'coxswain/level';
import { TcpTransport } from 'coxswain/tcp';
import { expect, onTestFinished, test } from 'vitest';
import { openParty } from '../../support/tcp/party.ts';

const onDisk = async () => {
  const root = await mkdtemp(join(tmpdir(), 'coxswain-port-'));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  return LevelStorage.open(join(root, 'a'));
};

test.each<[string, () => Promise<Storage>]>([
  ['on disk', onDisk],
  ['in memory', async () => new MemoryStorage()],
])(
  'a member %s whose port was taken opens with the same options once the port is free',
  async (_, open) => {
    const old = await openParty('old');
    const self = { id: 'a', address: old.address };
    const options = {
      cluster: 'shop',
      ...self,
      bootstrap: [self],
      storage: await open(),
      transport: new TcpTransport(),
      stateMachine: { apply: () => 1, snapshot: () => new Uint8Array(0), restore: () => undefined },
    };
    for (let attempt = 0; attempt < 2; attempt++) {
      const refusal = { code: 'ERR_TRANSPORT', retryable: true };
      await expect(RaftNode.open(options)).rejects.toMatchObject(refusal);
    }
    await old.transport.close();
    const node = await RaftNode.open(options);
    expect((await node.propose('x')).result).toBe(1);
    await node.close();
  },
);

test('a LevelStorage can be used by one node at a time', async () => {
  const storage = await onDisk();
  await storage.log.load();
  await expect(storage.log.load()).rejects.toMatchObject({ code: 'ERR_STORE_LOCKED' });
  await storage.close();
  await storage.log.load();
  await storage.close();
});
