// Which commands share a call, with a leader whose answers the test gives.
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { CallSharer } from '../../src/machines/hosting/calls/call-sharer.ts';
import { callsIn } from '../../src/machines/index.ts';

const upTo = (count) => Array.from({ length: count }, (_, n) => n);

function sharing() {
  const clock = new ManualClock();
  const inFlight = [];
  const send = (call) => new Promise<never>((resolve) => inFlight.push({ call, resolve }));
  const sharer = new CallSharer(send, clock);
  const note = (n) => sharer.propose(['note', 1, n], undefined);
  const sent = () => inFlight.map(({ call }) => (callsIn(call) ?? [call]).map((each) => each[2]));
  /** Answers all calls in flight. A shared call runs at most `most` commands. */
  const answer = (most = Infinity) => {
    for (const { call, resolve } of inFlight.splice(0)) {
      const run = callsIn(call)?.slice(0, most);
      resolve({ index: 1, term: 1, result: [0, run?.map((each) => [0, each[2]]) ?? call[2]] });
    }
    return clock.advance(1);
  };
  return { answer, clock, note, sent, sharer };
}

test('callers that have started at different times come to share one call', async () => {
  const { answer, clock, note, sent } = sharing();
  const keepCalling = (n) => void note(n).then(() => keepCalling(n));
  for (const first of [0, 32]) {
    for (const n of upTo(32)) keepCalling(first + n);
    await clock.advance(1);
  }
  for (const _ of upTo(3)) {
    await answer();
    expect(sent().map(({ length }) => length)).toEqual([64]);
  }
});

test('a lone command after a burst leaves at once', async () => {
  const { answer, clock, note, sent } = sharing();
  void upTo(5).map(note);
  await clock.advance(1);
  await answer();
  void note(5);
  expect(sent()).toEqual([[5]]);
});

test('a close in the turn of a shared answer sends the commands that have gathered', async () => {
  const { answer, clock, note, sent, sharer } = sharing();
  const closed = Promise.all(upTo(3).map(note)).then(() => {
    void note(4);
    sharer.stopSharing();
    return sent();
  });
  await clock.advance(1);
  void note(3);
  await answer();
  expect(await closed).toEqual([[3], [4]]);
});

test.each([
  ['shares a call after one short run', [2], 1],
  ['shares a call if a long run lies between two short ones', [2, 40, 2], 1],
  ['is sent singly after two short runs', [2, 2], 95],
  ['is sent singly if no command has run', [0], 99],
])('the rest of a shared call %s', async (_, runs, calls) => {
  const { answer, clock, note, sent } = sharing();
  void upTo(100).map(note);
  await clock.advance(1);
  for (const most of runs) await answer(most);
  expect(sent()).toHaveLength(calls);
  expect(sent().flat()).toEqual(upTo(100).slice(runs.reduce((sum, most) => sum + most, 1)));
});
