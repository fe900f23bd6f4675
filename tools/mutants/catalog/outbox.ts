// Bugs in the outbox of defined machines, and in its consumers.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const RULES = 'src/machines/effects/outbox/outbox.ts';
const ENDS = 'src/machines/effects/outbox/attempt-ends.ts';
const CONSUMER = 'src/machines/hosting/outbox/consumer.ts';

const ROWS: readonly Row[] = [
  [
    'late-result-ends-a-message',
    'the result of an attempt whose lease has ended counts as that of the next one',
    ENDS,
    ' || message.attempts !== attempt',
    '',
  ],
  [
    'election-ends-the-leases-of-consumers',
    'handlers run twice, because no lease could be renewed during an election',
    RULES,
    'entry.term === store.term',
    'store.term !== 0',
  ],
  [
    'overtaken-exchange-takes-back',
    'a request that was given up arrives late, and hands a running message to another consumer',
    RULES,
    'if (!isLate) {',
    'if (!isLate || running) {',
  ],
  [
    'messages-of-a-key-overtake',
    'a message is handed out while an earlier one of its key waits for a retry',
    'src/machines/effects/outbox/message-store.ts',
    'if (key !== undefined) this.#lastOfKey.set(key, node);',
    '',
  ],
  [
    'restore-forgets-the-outbox',
    'the messages that were pending in a snapshot are never handed out',
    'src/machines/machine/machine-base.ts',
    'this.effects.messages = contents.messages;',
    '',
  ],
  [
    'twins-share-the-ids-of-messages',
    'a twin of the cluster gives out the same idempotency key',
    'src/machines/hosting/core/machine-context.ts',
    'this.#instanceId = birth;',
    '',
  ],
  [
    'cut-off-handler-is-not-aborted',
    'a handler goes on beside that of the next consumer',
    CONSUMER,
    'this.#lease.watch();',
    '',
  ],
  [
    'closing-drops-results',
    'a member closes before its handlers have ended, so a release runs them twice',
    'src/cluster/backed-cluster.ts',
    'await this.#consumers.ended();',
    '',
  ],
  [
    'throwing-done-loses-its-message',
    'a message whose done throws is deleted, with its result',
    ENDS,
    'failure === undefined || !isRevised',
    'failure === undefined || isRevised',
  ],
  [
    'orderly-stop-counts-as-a-crash',
    'a long job is a dead letter after ten deployments',
    ENDS,
    "!isRevised || code !== 'ERR_CLOSED'",
    "isRevised || code !== 'ERR_CLOSED'",
  ],
  [
    'cancelled-message-keeps-running',
    'the cancellation of a running message is confirmed, but its done runs',
    'src/machines/effects/outbox/operator-requests.ts',
    '{ isCancelled: true }',
    '{ isCancelled: false }',
  ],
];

export const OUTBOX: readonly Mutant[] = [
  ...fromRows('docs/guide/timers.md', ROWS),
  {
    name: 'pause-ends-the-leases',
    bug: 'a consumer sends no keep-lease, so the pause of a release runs its handlers twice',
    source: 'coxswain 0.4.0',
    profile: 'releases',
    edits: [
      {
        file: 'src/machines/hosting/outbox/own-lease.ts',
        find: 'if (!this.#isKeeping) void this.#keep(nowMs);',
        replace: '',
      },
    ],
  },
];
