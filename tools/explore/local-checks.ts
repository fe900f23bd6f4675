// Checks that need only one member: it must show only what is durable, and what it considers
// durable must be. The simulator's referee has the same rules.
import { assert } from '../../src/lib/assert.ts';
import { isSame } from '../../src/testkit/simulator/member/sim-disk.ts';
import type { Envelope } from '../../src/testkit/simulator/member/sim-member.ts';
import { activeConfiguration, type Draft } from './local.ts';
import { idOf } from './scope.ts';

/** When a message leaves, the term, vote and log that it shows must be durable on its sender. */
export function checkLeaves(draft: Draft, { message, to }: Envelope): void {
  const { disk, hardState, log } = draft;
  assert(message.term <= hardState.term, 'the term of a message is durable at its sender');
  const isOver = hardState.term > message.term;
  if (message.type === 'vote-reply' && message.granted) {
    assert(isOver || hardState.votedFor === idOf(to), 'a vote is durable before it leaves');
  }
  if (message.type === 'vote-request') {
    const own = hardState.votedFor === idOf(draft.at);
    assert(isOver || own, "a candidate's vote for itself is durable before it asks");
  }
  if (message.type === 'append-ack' || message.type === 'heartbeat-ack') {
    const { match, term } = message;
    // An acknowledgement that was delayed while a newer leader replaced the entry is still true for
    // its own term.
    if (match === 0 || term !== draft.state.term) return;
    assert(isSame(disk[match - 1], log[match - 1]), `acknowledged entry ${match} is durable`);
  }
}

/**
 * Checks, after every transition, what the core considers durable, and which configuration is in
 * force.
 */
export function checkDurable({ disk, log, state }: Draft): void {
  assert(log.length === state.log.last, 'the log is as long as the core says');
  for (let place = 0; place < state.log.durable; place++) {
    assert(isSame(disk[place], log[place]), `entry ${place + 1} is durable, as the core says`);
  }
  const config = activeConfiguration(log);
  assert(config === undefined || state.config === config, 'the last configuration is in force');
}
