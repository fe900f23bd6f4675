// Bugs in transactional machines: each removes a rule for calls, or for the start of a version.
import { type Edit, fromRows, type Mutant, type Row } from '../mutant.ts';

const SOURCE = 'docs/guide/state-machines.md';
const EVALUATION = 'src/node/requests/evaluation.ts';
const EVALUATOR = 'src/machines/hosting/calls/call-evaluator.ts';
const MACHINE = 'src/machines/machine/transactional-machine.ts';
const TURN = 'src/machines/machine/turn.ts';
const STAGES = 'src/machines/hosting/core/version-stages.ts';
const CLUSTER = 'src/machines/hosting/core/cluster-machine.ts';
const SHARER = 'src/machines/hosting/calls/call-sharer.ts';
const PART = 'src/machines/hosting/core/defined-part.ts';
const RULE_CHECK = 'src/machines/definition/constraints/rule-check.ts';
const WRITTEN = 'src/machines/recorder/written-rows.ts';

const edit = (file: string, find: string, replace: string): Edit => ({ file, find, replace });

const NO_BASE = edit(MACHINE, 'position?.head !== set.base', 'position === undefined');
const NO_FORECAST = edit(EVALUATION, 'forecast.accepts(ticket, index) && ', '');
/** The second edit removes a limit for all machines, which has the same effect. */
const NO_BARRIER = [
  edit(EVALUATION, 'if (isBehind || isCostly', 'if (isCostly'),
  edit(CLUSTER, 'if (this.observer?.isBehind() === true) return 1;', ''),
];
const COUNTED_BASE = [
  edit(MACHINE, 'position.head = entry.index;', 'position.head++;'),
  edit(TURN, 'this.#head = index;', 'this.#head++;'),
];

const RULES: readonly (readonly [name: string, bug: string, ...edits: Edit[]])[] = [
  [
    'rules-check-only-commands',
    'a timer, done or failed commits a row that breaks a constraint',
    edit(RULE_CHECK, 'if (written.changes.size === 0)', "if (this.#step.kind !== 'command')"),
  ],
  [
    'rules-miss-pending-changes',
    'an invariant gets old rows without the uncommitted changes',
    edit(WRITTEN, 'this.#overlays.get(table as object) ?? ', ''),
  ],
  ['stale-changes-are-applied', 'a change set is applied to a state that it has not seen', NO_BASE],
  [
    'refused-call-is-evaluated',
    'calls fail, since they follow a call that is refused',
    NO_FORECAST,
  ],
  [
    'new-leader-evaluates-early',
    'calls fail, since their leader has missed entries',
    ...NO_BARRIER,
  ],
  [
    'changes-rest-on-a-refused-call',
    'a change set is applied behind a call that its session has refused',
    NO_BASE,
    NO_FORECAST,
  ],
  [
    'new-leader-overwrites-calls',
    'a new leader computes changes without the last calls of its predecessor',
    NO_BASE,
    ...NO_BARRIER,
  ],
  [
    'base-is-a-counter',
    'a change set is applied behind as many changes as it has seen, but behind other ones',
    ...COUNTED_BASE,
    ...NO_BARRIER,
  ],
  [
    'call-runs-during-an-encoding',
    'a call runs while committed entries wait for the state to be encoded or indexed in slices',
    edit(
      EVALUATOR,
      '!isTransactional || !(isBusy || this.#built.get(supervised)?.isAwaited)',
      'supervised',
    ),
    edit(EVALUATOR, 'if (supervised.isBusy) return this.#wakeWhenIdle(supervised, wake);', ''),
  ],
];

const TURNS: readonly Row[] = [
  [
    'pending-changes-are-not-redone',
    'a call does not see the calls that are logged before it',
    TURN,
    'if (recording !== undefined) this.#parts.state.redo(recording);',
    '',
  ],
  [
    'turn-keeps-its-rows',
    'queries see rows of a LargeMap that are not committed',
    TURN,
    'this.#parts.state.drop();',
    '',
  ],
  [
    'turn-keeps-its-effects',
    'the leader keeps timers and messages that are not committed',
    TURN,
    'this.#parts.undo.rollBackTo(0);',
    '',
  ],
  [
    'failed-step-keeps-its-effects',
    'later steps of a turn see the timers and messages of a step that has thrown',
    'src/machines/machine/step-recorder.ts',
    'undo.rollBackTo(savepoint);',
    '',
  ],
  [
    'session-hashes-the-changes',
    'the retry of a call is refused as another command',
    'src/machines/hosting/core/change-entries.ts',
    '!begins(bytes, at, CHANGES_START) && ',
    '',
  ],
  [
    'snapshot-forgets-the-base',
    'a member that has restored a snapshot refuses the change sets that the others apply',
    'src/machines/state/change-position.ts',
    'block.writeDoubleBE(this.head, 0);',
    '',
  ],
  [
    'undo-reorders-messages',
    'a message whose end is undone moves behind later messages, on the leader only',
    'src/machines/effects/outbox/message-store.ts',
    'node.isDeleted = false;',
    `node.isDeleted = false;
    this.#nodes.delete(message.number);
    this.#nodes.set(message.number, node);`,
  ],
  [
    'failed-call-is-not-logged',
    'the leader answers a call that has thrown at once, from changes that are not committed',
    EVALUATION,
    'const failure = this.#attach(ticket, call);',
    `const reply = call.command?.set[6];
    if (session !== undefined && reply?.[0] === 1) {
      const result = options.codec.result.encode(reply);
      ticket.applied({ applied: true, index, term, result }, index, term);
      return this.#goOnSoon(at);
    }
    const failure = this.#attach(ticket, call);`,
  ],
  [
    'forecast-expires-a-used-session',
    'calls fail, since the leader expects their session to have expired before a logged call',
    'src/node/sessions/session-forecast.ts',
    'ticket.index, ticket.timeMs)',
    'ticket.index)',
  ],
  [
    'call-overtakes-a-patch',
    'calls fail, since they have run before a logged patch was applied',
    EVALUATOR,
    'command: undefined, isBarrier: true',
    'command: undefined, isBarrier: false',
  ],
  [
    'steps-share-an-index',
    'a call gets the context.index of a timer in the entry before it',
    TURN,
    'Math.max(given.entry.index, this.#lastStep + 1, given.firstStep ?? 0)',
    'given.entry.index',
  ],
];

const STARTS: readonly Row[] = [
  [
    'snapshot-between-chunks',
    'a member that restarts from its snapshot lacks the first chunks of a version',
    CLUSTER,
    'return this.stages.snapshotObstacle;',
    'return undefined;',
  ],
  [
    'repeated-chunk-is-added',
    'a chunk that is logged twice is twice in the state of a version',
    STAGES,
    ' || part !== this.#chunks',
    '',
  ],
  [
    'abandoned-chunk-is-added',
    'a late chunk of an earlier attempt becomes a part of the next attempt',
    STAGES,
    'pause !== this.entry.index || ',
    '',
  ],
  [
    'paused-machine-takes-calls',
    'calls fail while a version starts, instead of waiting',
    EVALUATOR,
    'let held = this.#machines.stages.paused;',
    'let held = [];',
  ],
  [
    'call-follows-a-logged-pause',
    'calls fail, since they have run before a logged pause was applied',
    'src/machines/hosting/core/change-entries.ts',
    "if (begins(bytes, at, PAUSE_START)) return 'barrier';",
    '',
  ],
  [
    'paused-machine-fires-timers',
    'a timer fires in the state that is being replaced, and again in the next version',
    PART,
    '!running.isTransactional && !this.#isPaused',
    '!running.isTransactional',
  ],
  [
    'move-skips-the-comparison',
    'a member that has diverged gives its state to all members',
    'src/machines/hosting/supervision/version-starts.ts',
    'isCurrent() && !this.#areEqual(part.supervised, entry.index)',
    'false',
  ],
  [
    'lost-chunk-ends-a-start',
    'a chunk that is lost is sent again only after the other members have given up',
    'src/machines/hosting/supervision/send-state.ts',
    '{ signal, timeoutMs }',
    '{ signal }',
  ],
];

const SHARING: readonly Row[] = [
  [
    'rest-of-a-shared-call-is-overtaken',
    'later commands run before those that the leader has left out of an entry',
    SHARER,
    '[...calls, ...this.#waiting]',
    '[...this.#waiting, ...calls]',
  ],
  [
    'aborted-shared-command-is-not-applied',
    'a command is reported as not applied, although its shared call is on its way',
    SHARER,
    "const isSent = call.state === 'shared';",
    'const isSent = false;',
  ],
  [
    'shared-call-takes-the-longest-timeout',
    'an impatient command waits as long as the most patient one of its turn',
    SHARER,
    ' || latestMs > limitMs',
    '',
  ],
  [
    'shared-call-passes-the-quota',
    'a burst of commands counts as one against the memory of a machine',
    EVALUATOR,
    'steps < most && ',
    '',
  ],
  [
    'full-machine-takes-shared-calls',
    'a machine that has reached its quota goes on growing under load',
    PART,
    'return callsIn(call) === undefined;',
    'return true;',
  ],
];

export const TRANSACTIONAL: readonly Mutant[] = [
  ...RULES.map(([name, bug, ...edits]) => ({ name, bug, source: SOURCE, edits })),
  ...fromRows(SOURCE, [...TURNS, ...STARTS, ...SHARING]),
];
