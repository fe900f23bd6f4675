// Decides when a stream to a peer asks, waits, rests and goes on. It has no clock and no
// connection: what happens comes in as events, and what to do goes out as effects.
import { retryDelayMs } from '../../lib/retry-delay.ts';
import type { StreamEffect, StreamEvent } from './events.ts';
import type { Lag, SyncStrategy } from './strategy.ts';

/**
 * - `paused`: does nothing. A stream begins like that.
 * - `idle`: waits for a change. `waiting`: waits for a timer.
 * - `asking`: a question is under way. There is never more than one.
 * - `resting`: it has failed too often. It goes on after a minute, or when the peer calls.
 */
export type Phase = 'idle' | 'waiting' | 'asking' | 'resting' | 'paused' | 'stopped';

export interface Stream {
  readonly phase: Phase;
  readonly strategy: SyncStrategy;
  /** How often in a row it has failed. */
  readonly failures: number;
  /** True if the timer is for another attempt, so that a change does not end it. */
  readonly isRetry: boolean;
}

export interface Step {
  readonly stream: Stream;
  readonly effects: readonly StreamEffect[];
}

const REST_MS = 60_000;
/** A wrong `retry-after` from a proxy must not stop replication for days. */
export const MAX_RETRY_AFTER_MS: number = 10 * 60_000;
const RETRY = { firstMs: 200, maxMs: 30_000 };

export function createStream(strategy: SyncStrategy): Stream {
  return { phase: 'paused', strategy, failures: 0, isRetry: false };
}

export function step(stream: Stream, event: StreamEvent): Step {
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
      return phase === 'waiting' || phase === 'resting' ? ask(stream) : { stream, effects: [] };
    case 'answered': {
      const { isMore, lag } = event;
      const calm = { ...stream, failures: 0 };
      return isMore ? ask(calm) : schedule(calm, lag);
    }
    case 'failed':
      return fail(stream, event);
    case 'called':
      return phase === 'resting' ? ask({ ...stream, failures: 0 }) : { stream, effects: [] };
    case 'paused':
      return enter(stream, 'paused', [{ type: 'cancel' }]);
    case 'resumed':
      // A question may be under way, and another one would be a second one.
      if (phase === 'asking') return { stream, effects: [] };
      return ask({ ...stream, failures: 0 });
    case 'stopped':
      return enter(stream, 'stopped', [{ type: 'cancel' }]);
  }
}

function schedule(stream: Stream, lag: Lag): Step {
  const delayMs = stream.strategy.due(lag);
  if (delayMs === undefined) return enter(stream, 'idle', [{ type: 'cancel' }]);
  if (delayMs <= 0) return ask(stream);
  // A second change must not put off what the first one has caused.
  if (stream.phase === 'waiting') return { stream, effects: [] };
  return enter(stream, 'waiting', [{ type: 'wait', ms: delayMs }]);
}

function fail(stream: Stream, event: StreamEvent & { readonly type: 'failed' }): Step {
  const failures = stream.failures + 1;
  const { isFinal, random } = event;
  const retryAfterMs = Math.min(event.retryAfterMs ?? 0, MAX_RETRY_AFTER_MS);
  if (isFinal || failures > stream.strategy.maxRetries) {
    const ms = Math.max(REST_MS, retryAfterMs);
    return enter({ ...stream, failures: 0 }, 'resting', [{ type: 'wait', ms }]);
  }
  const ms = Math.max(retryAfterMs, retryDelayMs(failures, RETRY, random));
  const next = enter({ ...stream, failures }, 'waiting', [{ type: 'wait', ms }]);
  return { ...next, stream: { ...next.stream, isRetry: true } };
}

function ask(stream: Stream): Step {
  return enter(stream, 'asking', [{ type: 'ask' }]);
}

function enter(stream: Stream, phase: Phase, effects: readonly StreamEffect[]): Step {
  return { stream: { ...stream, phase, isRetry: false }, effects };
}
