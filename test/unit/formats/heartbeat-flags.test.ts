// Members of earlier releases echo the flags of a heartbeat, or drop those of an answer.
import { expect, test } from 'vitest';
import {
  packAck,
  packHeartbeat,
  unpackAck,
  unpackHeartbeat,
} from '../../../src/formats/frames/heartbeat-flags.ts';

const BEATS = [{}, { waivesLease: true }].flatMap((waiver) =>
  [{}, { timeMs: Date.UTC(2026, 0, 1) }].map((time) => ({
    commit: 7,
    sent: 7,
    ...waiver,
    ...time,
  })),
);

test.each(BEATS)('the heartbeat %j arrives, and its echo reports no low disk', (beat) => {
  const field = packHeartbeat(beat);
  expect(unpackHeartbeat({ commit: 7, sent: field })).toEqual(beat);
  for (const sent of [field, field % 2 ** 52]) {
    expect(unpackAck({ sent, received: 7 })).toEqual({ sent: 7, received: 7 });
    // A follower that has restarted must still be seen to lack something.
    expect(unpackAck({ sent, received: 0 }).sent).toBeGreaterThan(0);
  }
});

test('a low disk arrives, and a leader of 0.4.0 drops it', () => {
  const ack = { sent: 7, received: 5, isDiskLow: true };
  expect(unpackAck({ sent: packAck(ack), received: 5 })).toEqual(ack);
  expect(packAck(ack) % 2 ** 52).toBe(7);
});
