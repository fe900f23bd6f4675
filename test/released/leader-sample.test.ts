// The side messages with which a follower of 0.8.0 fetches its leader's sample.
import { ManualClock } from 'coxswain/testkit';
import { expect, test, vi } from 'vitest';
import { SampleExchange } from '../../src/cluster/member/sample-exchange.ts';
import { follower } from '../support/inspector/samples.ts';

const QUESTION = '{"type":"get-sample"}';
const ANSWER = `{"type":"sample","sample":{"member":"a","atMs":5,"cluster":"orders",
"isRunning":true,"role":"leader","term":3,"leader":"a","base":0,"last":9,"durable":9,"commit":9,
"applied":9,"terms":[{"from":1,"term":3}],"voters":["a","b"],"learners":[],"electionTimeoutMs":1000,
"uptimeMs":5,"health":{"reasons":[],"hasLeader":true,"canCommit":true,"votersHeard":2,
"faultTolerance":0},"peers":[{"id":"b","match":9,"silentMs":40}]}}`;

test("a follower uses its leader's sample while that is fresh, and of the same term", async () => {
  const [clock, earlier] = [new ManualClock(), vi.fn()];
  const transport = { onSideMessage: earlier, sendSideMessage: vi.fn() };
  const exchange = new SampleExchange(transport, {}, clock);
  for (const bad of ['null', ANSWER.slice(0, -1), ANSWER.replace('peers', 'other')]) {
    transport.onSideMessage('a', Buffer.from(bad));
  }
  expect(exchange.leaderSample(follower('b'))).toBeUndefined();
  expect(transport.sendSideMessage.mock.calls).toEqual([['a', Buffer.from(QUESTION)]]);
  transport.onSideMessage('a', Buffer.from(ANSWER));
  expect(earlier).toHaveBeenCalledTimes(4);
  const expected = { ...JSON.parse(ANSWER).sample, atMs: clock.wallMs() };
  await clock.advance(1250);
  expect(exchange.leaderSample(follower('b'))).toEqual(expected);
  expect(exchange.leaderSample(follower('b', { term: 4 }))).toBeUndefined();
  await clock.advance(1);
  expect(exchange.leaderSample(follower('b'))).toBeUndefined();
});
