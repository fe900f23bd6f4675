// The records of starts, contacts and forks in `.sync`, as 0.6 writes them.
import { expect, test } from 'vitest';
import { hasForked } from '../../src/sync/protocol/fallback/first-contact.ts';
import { startUnseenBy } from '../../src/sync/protocol/fallback/start-records.ts';
import { checkpointOf, SyncMetadata } from '../../src/sync/protocol/index.ts';
import { SyncWorld } from '../support/sync/sync-world.ts';

const RECORDS = [
  ['starts', '{"format":1,"site":"eu@1","since":0,"earlier":[]}'],
  ['contact us', '{"format":1}'],
  [
    'starts',
    '{"format":1,"site":"eu@1","since":2,"confirmed":1,"earlier":[{"revision":1,"since":0}]}',
  ],
];

test('the records of 0.6 say which start of a site each peer has not seen', async () => {
  const { machine, proposer } = await new SyncWorld().unstarted('eu');
  for (const [key, text] of RECORDS) {
    const writes = [{ namespace: '.sync', key, content: Buffer.from(text) }];
    await proposer.propose({ type: 'write', writes });
  }
  expect(['us', 'ap'].map((peer) => startUnseenBy(machine.siteLog, peer))).toEqual([
    { revision: 3, since: 2, confirmed: 1 },
    { revision: 1, since: 0 },
  ]);
  expect(hasForked(machine.siteLog, 'us')).toBe(false);
  const writes = [{ namespace: '.sync', key: 'contact ap', content: Buffer.from('{"format":1}') }];
  await proposer.propose({ type: 'write', writes });
  expect(hasForked(machine.siteLog, 'us')).toBe(true);
});

test.each([
  ['', []],
  ['"forks":1,', ['shop']],
])(
  'a peer record of 0.6 names a fork, and whether a scan has followed: %j',
  async (forks, copied) => {
    const { machine, proposer } = await new SyncWorld().unstarted('eu');
    const site = 'us@59049b7efcf5d95e~169f1e601c152f02~2';
    const text =
      `{${forks}"format":1,"known":{"ap@169f1e601c152f02":8,"us@169f1e601c152f02":9,` +
      `"${site}":12},"marks":[],"namespaces":["shop"],"place":{"cursor":{"mark":7,` +
      `"revision":12,"site":"${site}"},"namespaces":["shop"]},"tips":{}}`;
    const writes = [{ namespace: '.sync', key: 'from us', content: Buffer.from(text) }];
    await proposer.propose({ type: 'write', writes });
    const metadata = new SyncMetadata(machine.siteLog, ['shop']);
    const known = { 'ap@169f1e601c152f02': 8, 'us@169f1e601c152f02': 2, [site]: 12 };
    expect(metadata.versionVector()).toMatchObject(known);
    expect(
      checkpointOf(metadata.recordOf('us').record, { forks: metadata.forks().length }).namespaces,
    ).toEqual(copied);
  },
);
