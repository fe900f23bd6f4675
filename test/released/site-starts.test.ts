// The records of starts and contacts in `.sync`, as 0.6 writes them.
import { expect, test } from 'vitest';
import { startUnseenBy } from '../../src/sync/stream/index.ts';
import { SyncWorld } from '../support/sync/sync-world.ts';

const RECORDS = [
  ['starts', '{"format":1,"site":"eu@1","since":0,"earlier":[]}'],
  ['contact us', '{"format":1}'],
  ['starts', '{"format":1,"site":"eu@1","since":2,"earlier":[{"revision":1,"since":0}]}'],
];

test('the records of 0.6 say which start of a site each peer has not seen', async () => {
  const { machine, proposer } = await new SyncWorld().unstarted('eu');
  for (const [key, text] of RECORDS) {
    const writes = [{ namespace: '.sync', key, content: Buffer.from(text) }];
    await proposer.propose({ type: 'write', writes });
  }
  expect(['us', 'ap'].map((peer) => startUnseenBy(machine.siteLog, peer))).toEqual([
    { revision: 3, since: 2 },
    { revision: 1, since: 0 },
  ]);
});
