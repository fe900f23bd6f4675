// The requests of a client whose commands keep their order. The test gives the member's answers.
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { CallBatcher } from '../../../src/client/call-batcher.ts';
import type { LinkRequest } from '../../../src/client/cluster-link.ts';
import { RemoteCall } from '../../../src/client/remote-call.ts';
import { CoxswainError } from '../../../src/errors.ts';
import {
  COMMAND,
  encodeError,
  encodeValue,
  FAILED,
  FENCE,
  RETURNED,
} from '../../../src/http/protocol/index.ts';
import { ORDERED_FLOOR } from '../../../src/raft/index.ts';

function clientOf() {
  const clock = new ManualClock();
  const requests: (LinkRequest & { answer(error?: CoxswainError): Promise<void> })[] = [];
  const sendHedged = (request: LinkRequest) => ({
    replies: new Promise((resolve) => {
      const answer = async (error?: CoxswainError) => {
        const replyTo = (sequence: number) =>
          error ? [FAILED, encodeError(error)] : [RETURNED, [sequence % ORDERED_FLOOR, 1, 1]];
        resolve(request.calls.map(([, sequence]) => encodeValue(replyTo(sequence))));
        await clock.advance(10);
      };
      requests.push({ ...request, answer });
    }),
  });
  const retryDelays = { firstMs: 1, maxMs: 1 };
  const link = { clock, retryDelays, sendHedged, saw() {}, avoid() {}, refusalOf() {} };
  const batcher = new CallBatcher(link as never, async () => [1, '']);
  const write = (timeoutMs = 10_000) =>
    batcher
      .add(new RemoteCall(clock, COMMAND, new Uint8Array(1), timeoutMs))
      .then(([sequence]) => sequence)
      .catch(({ code }) => code);
  return { clock, requests, write };
}

const numbersOf = ({ calls }: LinkRequest) => calls.map(([kind, sequence]) => [kind, sequence]);

test('a repeated command goes behind a fence for the one that was given up before it', async () => {
  const { clock, requests, write } = clientOf();
  const calls = [write(), write(100), write()];
  await clock.advance(200);
  const lost = new CoxswainError('ERR_TIMEOUT', 'late', { outcome: 'unknown', retryable: true });
  await requests[0].answer(lost);
  expect(numbersOf(requests[1])).toEqual([
    [COMMAND, ORDERED_FLOOR + 1],
    [FENCE, ORDERED_FLOOR + 2],
    [COMMAND, ORDERED_FLOOR + 3],
  ]);
  await requests[1].answer();
  expect(await Promise.all(calls)).toEqual([1, 'ERR_TIMEOUT', 3]);
});

test('a short timeout limits the other commands of a request only without a leader', async () => {
  const { clock, requests, write } = clientOf();
  void [write(), write(500)];
  await clock.advance(10);
  const details = { outcome: 'not-applied', retryable: true } as const;
  await requests[0].answer(new CoxswainError('ERR_NO_LEADER', 'no leader', details));
  expect(requests[0].waitMs).toBe(1000);
  expect(requests[1].waitMs).toBeLessThan(500);
});
