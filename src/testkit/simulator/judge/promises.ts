// Checks that a member keeps what it has answered to heartbeats: until that time has passed by its
// own clock, it neither votes nor campaigns unless a leader forces it to. Signals and restarts
// change nothing. The judge reads only messages, and not what the core remembers of its promises.
import { assert } from '../../../lib/assert.ts';
import type { Effect, RaftEvent, RaftState } from '../../../raft/index.ts';

/** The core subtracts times where this judge adds them. */
const ROUNDING_MS = 1e-6;

/** Checks one step. Takes and returns the end of the member's promises, by its own clock. */
export function checkPromise(
  untilMs: number,
  { id, now }: RaftState,
  event: RaftEvent,
  effects: readonly Effect[],
): number {
  const asked = event.type === 'receive' ? event.message : undefined;
  const isForced = asked?.type === 'vote-request' && asked.forced;
  let promisedMs = untilMs;
  for (const effect of effects) {
    if (effect.type !== 'send') continue;
    const { message } = effect;
    if (message.type === 'heartbeat-ack') {
      promisedMs = Math.max(promisedMs, now + message.patienceMs);
    } else if (message.type === 'vote-request' && message.forced) {
      // The leader gave its lease up before it asked this member to take over.
      promisedMs = Number.NEGATIVE_INFINITY;
    } else if (message.type === 'vote-request' || ('granted' in message && message.granted)) {
      const isKept = isForced || now + ROUNDING_MS >= promisedMs;
      assert(isKept, `no vote within a promise: ${id} sends a ${message.type}`);
    }
  }
  return promisedMs;
}
