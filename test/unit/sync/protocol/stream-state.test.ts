// The state machine of a stream, as a table of events and their expected effects.
import { expect, test } from 'vitest';
import {
  createStream,
  type Lag,
  type StreamEvent,
  type SyncStrategy,
  step,
} from '../../../../src/sync/protocol/index.ts';

/** Sends changes after 20 ms, as a push does. */
const push: SyncStrategy = {
  direction: 'push',
  batch: { maxKeys: 10, maxBytes: 1000 },
  maxRetries: 2,
  due: ({ revisions }) => (revisions > 0 ? 20 : undefined),
};
/** Pulls every 1000 ms. */
const pull: SyncStrategy = {
  ...push,
  direction: 'pull',
  due: ({ idleMs }) => Math.max(0, 1000 - idleMs),
};
const impatient: SyncStrategy = { ...push, maxRetries: 0 };
const longPoll: SyncStrategy = { ...pull, due: () => 0 };

const lagging: Lag = { idleMs: 0, revisions: 1 };
const none: Lag = { idleMs: 0, revisions: 0 };
const changed: StreamEvent = { type: 'changed', lag: lagging };
const succeeded: StreamEvent = { type: 'succeeded', isMore: false, lag: none };
const more: StreamEvent = { type: 'succeeded', isMore: true, lag: lagging };
const failed: StreamEvent = { type: 'failed', isFinal: false, random: 1 };
const refused: StreamEvent = { type: 'failed', isFinal: true, random: 1 };
const busy: StreamEvent = { ...failed, retryAfterMs: 5000 };
const veryBusy: StreamEvent = { ...failed, retryAfterMs: 90_000 };
const [due, contacted, paused, resumed, stopped] = (
  ['due', 'contacted', 'paused', 'resumed', 'stopped'] as const
).map((type): StreamEvent => ({ type })) as [
  StreamEvent,
  StreamEvent,
  StreamEvent,
  StreamEvent,
  StreamEvent,
];

type Row = readonly [event: StreamEvent, effects: string];

const table: Readonly<Record<string, readonly [SyncStrategy, ...Row[]]>> = {
  'a change is sent after the interval, and a second one does not put it off': [
    push,
    [resumed, 'request'],
    [succeeded, 'cancel'],
    [changed, 'wait 20'],
    [changed, ''],
    [due, 'request'],
    [succeeded, 'cancel'],
  ],
  'a stream does nothing before it is started': [push, [changed, ''], [contacted, ''], [due, '']],
  'a change during a request is sent after it': [
    push,
    [resumed, 'request'],
    [changed, ''],
    [{ ...succeeded, lag: lagging }, 'wait 20'],
    [due, 'request'],
  ],
  'the next batch is requested at once': [
    push,
    [resumed, 'request'],
    [more, 'request'],
    [more, 'request'],
  ],
  'a stream without an interval pulls again at once': [
    longPoll,
    [resumed, 'request'],
    [succeeded, 'request'],
  ],
  'a stream with an interval waits for what is left of it': [
    pull,
    [resumed, 'request'],
    [{ ...succeeded, lag: { idleMs: 300, revisions: 0 } }, 'wait 700'],
    [due, 'request'],
  ],
  'failures are repeated with growing delays, and then the stream rests for a minute': [
    push,
    [resumed, 'request'],
    [failed, 'wait 200'],
    [due, 'request'],
    [failed, 'wait 400'],
    [due, 'request'],
    [failed, 'wait 60000'],
    [due, 'request'],
    [failed, 'wait 200'],
  ],
  'a stream without retries tries once': [
    impatient,
    [resumed, 'request'],
    [failed, 'wait 60000'],
    [due, 'request'],
    [succeeded, 'cancel'],
    [changed, 'wait 20'],
  ],
  'the failure count is reset by a success': [
    push,
    [resumed, 'request'],
    [failed, 'wait 200'],
    [due, 'request'],
    [failed, 'wait 400'],
    [due, 'request'],
    [more, 'request'],
    [failed, 'wait 200'],
  ],
  'an error that stays ends the attempts at once': [
    push,
    [resumed, 'request'],
    [refused, 'wait 60000'],
  ],
  'a busy peer is left alone for as long as it wants': [
    push,
    [resumed, 'request'],
    [busy, 'wait 5000'],
    [due, 'request'],
    [busy, 'wait 5000'],
    [due, 'request'],
    [veryBusy, 'wait 90000'],
  ],
  'a change does not shorten a retry delay': [
    push,
    [resumed, 'request'],
    [failed, 'wait 200'],
    [changed, ''],
    [due, 'request'],
  ],
  'a change does not end a rest, but a request from the peer does': [
    impatient,
    [resumed, 'request'],
    [failed, 'wait 60000'],
    [changed, ''],
    [contacted, 'request'],
    [contacted, ''],
  ],
  'a request from the peer does not shorten a backoff, which the peer may have demanded': [
    push,
    [resumed, 'request'],
    [busy, 'wait 5000'],
    [contacted, ''],
  ],
  'a pause ends the request and its timer, and nothing but resuming starts it again': [
    push,
    [resumed, 'request'],
    [paused, 'cancel'],
    [succeeded, ''],
    [changed, ''],
    [due, ''],
    [contacted, ''],
    [resumed, 'request'],
  ],
  'resuming during a request does not send a second one': [
    push,
    [resumed, 'request'],
    [resumed, ''],
    [succeeded, 'cancel'],
  ],
  'resuming ends a rest and a retry delay': [
    push,
    [resumed, 'request'],
    [refused, 'wait 60000'],
    [resumed, 'request'],
    [failed, 'wait 200'],
    [resumed, 'request'],
    [failed, 'wait 200'],
  ],
  'a stream that was stopped never does anything again': [
    push,
    [resumed, 'request'],
    [stopped, 'cancel'],
    ...[succeeded, changed, due, contacted, resumed, paused].map((event): Row => [event, '']),
  ],
};

test.each(Object.entries(table))('%s', (_title, [strategy, ...rows]) => {
  let stream = createStream(strategy);
  const seen = rows.map(([event]) => {
    const result = step(stream, event);
    stream = result.stream;
    const effects = result.effects.map((effect) => {
      return effect.type === 'wait' ? `wait ${effect.ms}` : effect.type;
    });
    return `${event.type}: ${effects.join()}`;
  });
  expect(seen).toEqual(rows.map(([event, effects]) => `${event.type}: ${effects}`));
});

test('delays are spread, so that many sites do not come back at once', () => {
  const { stream } = step(createStream(push), resumed);
  const delays = [0, 0.25, 1].map((random) => step(stream, { ...failed, random }).effects);
  expect(delays).toEqual([0, 50, 200].map((ms) => [{ type: 'wait', ms }]));
});
