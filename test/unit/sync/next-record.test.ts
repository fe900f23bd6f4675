import { KvMachine } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { nextRecord, SyncMetadata } from '../../../src/sync/protocol/index.ts';

test('a lagging follower knows since when its batches have come from one copy', async () => {
  const { siteLog } = await KvMachine.create({ site: 'hub@1' });
  const metadata = new SyncMetadata(siteLog, ['shop']);
  const peer = { site: 'eu' };
  const sinces = ['eu@original', 'eu@clone', 'eu@clone', 'eu@original'].map((site, at) => {
    const next = { cursor: { site, revision: 1, historyHash: 0 }, namespaces: ['shop'] };
    const record = nextRecord(metadata, peer, { next, heads: { [site]: { head: 1 } } });
    peer.committed = { record, revision: 10 * (at + 1) };
    return record.origin.since;
  });
  expect(sinces).toEqual([0, 10, 10, 30]);
});
