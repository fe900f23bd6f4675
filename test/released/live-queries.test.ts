// A poll for a live query and its answer, in hex. The hash must stay the same too, or a worker that
// moves to a member of another release would get a result twice.

import { readFileSync } from 'node:fs';
import { replayMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { decodeValue, encodeValue, WATCH } from '../../src/http/protocol/index.ts';
import { seatsMachine } from '../support/defined/seats.ts';
import { sendCalls, served } from '../support/http/served.ts';

test('a member answers a recorded poll for a live query with the recorded bytes', async () => {
  const stored = JSON.parse(readFileSync(new URL('live-queries.json', import.meta.url), 'utf8'));
  const { Seats } = seatsMachine();
  const { leader, url } = await served({ stateMachine: () => replayMachine(Seats) });
  await Seats.on(leader).hold('1A');
  const question = decodeValue(Buffer.from(stored.question, 'hex'), 'client');
  const [reply] = await sendCalls(url, [[stored.kind, 0, question]]);
  expect([WATCH, Buffer.from(encodeValue(reply)).toString('hex')]).toEqual([
    stored.kind,
    stored.reply,
  ]);
});
