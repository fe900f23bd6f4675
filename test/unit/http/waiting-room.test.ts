import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { CallIntake } from '../../../src/http/calls/call-intake.ts';
import { RequestBudget } from '../../../src/http/common/index.ts';
import { errorResponse } from '../../../src/http/responses.ts';
import { answerInRoom, FileTurns } from '../../../src/http/waiting-room.ts';

const MIB = 2 ** 20;

function room() {
  const [clock, budget] = [new ManualClock(), new RequestBudget()];
  const gateway = { intake: new CallIntake(clock) };
  const parts = { clock, closing: new AbortController().signal, gateway };
  const request = (name = 'greedy') => {
    const reservation = budget.open(name);
    return { parts, reservation, reader: { count: reservation.hold } };
  };
  return { clock, request };
}

const statusOf = (answering) =>
  answering.then(
    () => 200,
    (error) => {
      const { headers, status } = errorResponse(error);
      return `${status} after ${headers['retry-after']}`;
    },
  );

test('answers are built only while their token has room, and the others wait for it', async () => {
  const { clock, request } = room();
  let built = 0;
  const respond = () => ({ body: { length: 10 * MIB }, count: built++ });
  const requests = [...Array.from({ length: 20 }, () => request()), request('quiet')];
  const all = requests.map((each) => statusOf(answerInRoom(each, async () => 'list', respond)));
  await clock.advance(1000);
  expect(built).toBe(4 + 1);
  for (const { reservation } of [...requests.slice(0, 2), requests[4]]) reservation.release();
  await clock.advance(9000);
  expect(built).toBe(6 + 1);
  const refused = '429 after 1';
  const statuses = [200, 200, 200, 200, refused, 200, 200, ...Array(13).fill(refused), 200];
  expect(await Promise.all(all)).toEqual(statuses);
});

test('files take turns in their order, and one that waits for 30 s is refused', async () => {
  const { clock, request } = room();
  const [files, ends] = [new FileTurns(), []];
  const requests = Array.from({ length: 6 }, () => request());
  const work = (at) => () => new Promise((resolve) => ends.push([at, resolve]));
  const all = requests.map((each, at) => statusOf(files.run(each, work(at))));
  await clock.settle();
  expect(ends.map(([at]) => at)).toEqual([0, 1]);
  requests[2].reservation.release();
  ends[0][1]();
  await clock.advance(30_000);
  expect(ends.map(([at]) => at)).toEqual([0, 1, 3]);
  for (const [, end] of ends) end();
  await clock.settle();
  const refused = '429 after 1';
  expect(await Promise.all(all)).toEqual([200, 200, refused, 200, refused, refused]);
  await expect(files.run(request(), async () => 'free')).resolves.toBe('free');
});
