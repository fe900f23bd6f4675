// The announcement with which a member of 0.6.0 says that it is building an added index.
import { expect, test, vi } from 'vitest';
import { AnnouncingTransport } from '../../src/cluster/membership/announcing-transport.ts';

const FRAME =
  'CA\x01\x00{"phase":"member","address":"here","founders":[],"isJoiner":false,' +
  '"machines":[["shop",1]],"serves":[],"indexing":["shop"]}';

test('an announcement of 0.6.0 names the machines whose indexes are being built', async () => {
  const open = vi.fn();
  const transport = new AnnouncingTransport({
    transport: { open, send() {} },
    clock: { now: () => 0 },
    listed: [{ id: 'b', address: 'here' }],
    pollMs: 100,
    announce: () => undefined,
    changed: () => undefined,
  });
  transport.onHeard = vi.fn();
  await transport.open({ id: 'a' }, () => undefined);
  open.mock.calls[0][1]('b', Buffer.from(FRAME));
  expect(transport.onHeard.mock.calls).toMatchObject([['b', { indexing: ['shop'] }]]);
});
