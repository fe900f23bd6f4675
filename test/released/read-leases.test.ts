// What members of 0.7.0 say about read leases, in fields that earlier releases echo or ignore.
import { expect, test } from 'vitest';
import { FrameCodec } from '../../src/formats/index.ts';

const codec = new FrameCodec({ clusterId: '00112233445566ff', incarnation: 2, boot: 1 });
const request = { type: 'read-request', term: 3, boot: 1, upTo: 4, atMs: 5 };
const reply = { ...request, type: 'read-reply', incarnation: 2, index: 6 };
const round = { term: 3, stream: 1, round: 2, sent: 0 };
const beat = { ...round, type: 'heartbeat', commit: 6 };
const ack = { ...round, type: 'heartbeat-ack', received: 6, match: 6, patienceMs: 0, wallMs: 0 };
const stored = { type: 'append-ack', term: 3, stream: 0, match: 0 };

const hexOf = (message) => Buffer.from(codec.encodeMessage(message)).toString('hex');
const decoded = (message) => codec.decode(codec.encodeMessage(message)).frame.message;

test.each([
  [{ leaseMs: 100 }, request, '0001900000000005'],
  [{ leaseMs: 1000 }, reply, '001fa00000000005'],
  [{ leaseRefusal: 'too-long' }, reply, '001fa40000000005'],
  [{ leaseRefusal: 'not-promised' }, reply, '001fa80000000005'],
  [{ leaseMs: 100 }, beat, '0002000000000064'],
  [{ leaseMs: 100, waivesLease: true }, beat, '0016000000000064'],
  [{ hasPromised: true, isDiskLow: true }, ack, '0011000000000000'],
  [{ receipt: { boot: 7, received: 8 } }, stored, '00100000000000070000000000000008'],
])('a frame of 0.7.0 carries %j without growing (%#)', (more, plain, field) => {
  const message = { ...plain, ...more };
  expect(hexOf(message)).toContain(field);
  expect(hexOf(message)).toHaveLength(hexOf(plain).length);
  expect(decoded(message)).toEqual(message);
});

test('the echo of an earlier release is neither a grant nor a promise', () => {
  const refused = { ...reply, leaseRefusal: 'unsupported' };
  expect(decoded({ ...reply, atMs: 0x1900000000005 })).toEqual(refused);
  for (const sent of [0x2000000000064, 0x16000000000064]) {
    expect(decoded({ ...ack, sent })).toEqual(ack);
  }
});
