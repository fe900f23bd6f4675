// What members of 0.7.0 say about their connections, the leader's place and their room for chunks.
import { expect, test, vi } from 'vitest';
import { AnnouncingTransport } from '../../src/cluster/membership/announcing-transport.ts';
import { FrameCodec } from '../../src/formats/index.ts';

const ANNOUNCEMENT =
  'CA\x01\x00{"phase":"member","address":"here","founders":[],"isJoiner":false,' +
  '"reaches":["a","c"],"wantsToLead":true,"gaveTerm":7}';
const SNAPSHOT_ACK =
  '435801120000000000112233445566ff00000000000000020000000000000001' +
  '0000000000000003000000000000000400000000000000050000000000000006001000000080000000';

test('an announcement of 0.7.0 names connections and the wish to lead', async () => {
  const open = vi.fn();
  const transport = new AnnouncingTransport({
    transport: { open, send() {} },
    clock: { now: () => 0 },
    listed: [{ id: 'b', address: 'here' }],
    announce: () => undefined,
    changed: () => undefined,
  });
  await transport.open({ id: 'a' }, () => undefined);
  open.mock.calls[0][1]('b', Buffer.from(ANNOUNCEMENT));
  expect(transport.latestOf('b')).toMatchObject({
    reaches: ['a', 'c'],
    wantsToLead: true,
    gaveTerm: 7,
  });
});

test('a snapshot-ack of 0.7.0 carries its room in the field for the question', () => {
  const codec = new FrameCodec({ clusterId: '00112233445566ff', incarnation: 2, boot: 1 });
  const ack = {
    type: 'snapshot-ack',
    term: 3,
    stream: 4,
    stored: 5,
    next: 6,
    answers: 0,
    refused: false,
    roomBytes: 2 ** 23,
  };
  expect(Buffer.from(codec.encodeMessage(ack)).toString('hex')).toBe(SNAPSHOT_ACK);
  expect(codec.decode(Buffer.from(SNAPSHOT_ACK, 'hex')).frame.message).toEqual(ack);
});
