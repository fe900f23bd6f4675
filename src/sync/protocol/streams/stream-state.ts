// The state machine of a replication stream: when to send a request, wait, back off and resume. It
// has no clock and does no I/O: events come in, and effects go out.
import { retryDelayMs } from '../../../lib/retry-delay.ts';
import type { StreamEffect, StreamEvent } from './events.ts';
import type { Lag, SyncStrategy } from './strategy.ts';

/**
 * - `paused`: does nothing. This is the initial phase.
 * - `idle`: waits for a change.
 * - `waiting`: waits for a timer, either the strategy's interval or a backoff.
 * - `requesting`: a request is in flight. There is never more than one.
 * - `resting`: the retries are exhausted. It resumes after a minute, or when the peer connects.
 */
export type Phase = 'idle' | 'waiting' | 'requesting' | 'resting' | 'paused' | 'stopped';

export interface Stream {
  readonly phase: Phase;
  readonly strategy: SyncStrategy;
  /** The number of consecutive failures. */
  readonly failures: number;
  /** True if the timer is a backoff, which a change must not cut short. */
  readonly isRetry: boolean;
}

export interface StreamStep {
  readonly stream: Stream;
  readonly effects: readonly StreamEffect[];
}

const REST_MS = 60_000;
const FULL_MS = 5000;
/** A wrong `retry-after` from a proxy must not stop replication for days. */
export const MAX_RETRY_AFTER_MS: number = 10 * 60_000;
const RETRY = { firstMs: 200, maxMs: 30_000 };

export function createStream(strategy: SyncStrategy): Stream {
  return { phase: 'paused', strategy, failures: 0, isRetry: false };
}

export function step(stream: Stream, event: StreamEvent): StreamStep {
  const { phase } = stream;
  if (phase === 'stopped') return { stream, effects: [] };
  if (phase === 'paused' && event.type !== 'resumed' && event.type !== 'stopped') {
    return { stream, effects: [] };
  }
  switch (event.type) {
    case 'changed': {
      const isFree = phase === 'idle' || (phase === 'waiting' && !stream.isRetry);
      return isFree ? schedule(stream, event.lag) : { stream, effects: [] };
    }
    case 'due':
      return phase === 'waiting' || phase === 'resting' ? request(stream) : { stream, effects: [] };
    case 'succeeded': {
      const { isMore, lag } = event;
      const recovered = { ...stream, failures: 0 };
      return isMore ? request(recovered) : schedule(recovered, lag);
    }
    case 'failed':
      return fail(stream, event);
    case 'contacted':
      return phase === 'resting' ? request({ ...stream, failures: 0 }) : { stream, effects: [] };
    case 'paused':
      return enter(stream, 'paused', [{ type: 'cancel' }]);
    case 'resumed':
      // A stream never has two requests in flight.
      if (phase === 'requesting') return { stream, effects: [] };
      return request({ ...stream, failures: 0 });
    case 'stopped':
      return enter(stream, 'stopped', [{ type: 'cancel' }]);
  }
}

function schedule(stream: Stream, lag: Lag): StreamStep {
  const delayMs = stream.strategy.due(lag);
  if (delayMs === undefined) return enter(stream, 'idle', [{ type: 'cancel' }]);
  if (delayMs <= 0) return request(stream);
  // A second change must not postpone the request that the first one scheduled.
  if (stream.phase === 'waiting') return { stream, effects: [] };
  return enter(stream, 'waiting', [{ type: 'wait', ms: delayMs }]);
}

function fail(stream: Stream, event: StreamEvent & { readonly type: 'failed' }): StreamStep {
  const { isFinal, isReceiverFull = false, random } = event;
  const failures = isReceiverFull ? 0 : stream.failures + 1;
  const retryAfterMs = Math.min(event.retryAfterMs ?? 0, MAX_RETRY_AFTER_MS);
  if (isFinal || failures > stream.strategy.maxRetries) {
    const ms = Math.max(REST_MS, retryAfterMs);
    return enter({ ...stream, failures: 0 }, 'resting', [{ type: 'wait', ms }]);
  }
  const delayMs = isReceiverFull ? FULL_MS : retryDelayMs(failures, RETRY, random);
  const ms = Math.max(retryAfterMs, delayMs);
  const next = enter({ ...stream, failures }, 'waiting', [{ type: 'wait', ms }]);
  return { ...next, stream: { ...next.stream, isRetry: true } };
}

function request(stream: Stream): StreamStep {
  return enter(stream, 'requesting', [{ type: 'request' }]);
}

function enter(stream: Stream, phase: Phase, effects: readonly StreamEffect[]): StreamStep {
  return { stream: { ...stream, phase, isRetry: false }, effects };
}
