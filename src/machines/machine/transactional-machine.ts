// The state machine behind `defineMachine`. Snapshots and migrations are those of `MachineBase`.
//
// In a cluster, the leader runs calls in a `Turn`, and every member gives the logged change sets to
// `commit`. `apply` and `tick` do both at once, for tests.

import type { ApplyContext, StartedMemberInfo } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isObject } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type {
  CheckedDefinition,
  CheckedRules,
  NamedFunction,
} from '../definition/check-definition.ts';
import { definitionFor, deletedTooEarly, isDeleted } from '../definition/definition-chain.ts';
import { cancellationDeadlineOf } from '../effects/outbox/outbox.ts';
import { logTimeOf, type PendingTimer } from '../effects/timers.ts';
import {
  isCall,
  kindOfCall,
  type MachineCall,
  type MachineReply,
  MIGRATE,
  STALE,
} from '../envelopes/envelopes.ts';
import { isPromised } from '../envelopes/step-faults.ts';
import { violationError } from '../envelopes/violation-error.ts';
import { describeViolations, requireConstrainedFields } from '../inspection/stored-rows.ts';
import { decodeChanges } from '../recorder/change-format.ts';
import { queryCopy } from '../recorder/copy.ts';
import { applyRows, checkRows, copyOf, RowError, readOnly } from '../recorder/index.ts';
import { takeReadWatch } from '../recorder/read-watch.ts';
import { type Additions, additionsOf } from '../releases/additions/additions.ts';
import { findDateSetter } from '../releases/machine-code.ts';
import { type DeclaredMaps, unbuiltIndexOf } from '../releases/outlines/kept-tables.ts';
import type { LaterWrites } from '../releases/outlines/later-writes.ts';
import { type OutlineUse, StateOutline } from '../releases/outlines/state-outline.ts';
import { ChangePosition } from '../state/change-position.ts';
import {
  type CapturePurpose,
  type CaptureSteps,
  type MachineContents,
  MachineSnapshots,
} from '../state/machine-snapshot.ts';
import { type IndexScope, indexScope, withIndexScope } from '../values/large-map/index-scope.ts';
import type { PreparedIndex } from '../values/large-map/prepared-index.ts';
import { applyChanges, errorOf } from './apply-changes.ts';
import { contextOfStep, lastStepOf, RECORDED_CALLS } from './change-set.ts';
import { keepErrorData } from './error-data.ts';
import { type LoggedChanges, unpackChanges } from './logged-changes.ts';
import { type CommandReader, MachineBase } from './machine-base.ts';
import { Turn } from './turn.ts';

/** The default of `limits.maxCommandBytes`. */
const MAX_BYTES = 1024 * 1024;
/** A timer whose dead letter had no room runs again after this time. */
const STALLED_MS = 5000;
const NO_FUNCTIONS = { commands: new Map(), timers: new Map(), outbox: new Map() };
const NEEDS_CLUSTER =
  'a machine from defineMachine runs only in the option machines of openCluster, because only ' +
  'there does the leader turn calls into changes. In a test, use createTestCluster or ' +
  'simulateCluster. To open what it has stored on a bare RaftNode, pass ' +
  'replayMachine(YourMachine) in place of YourMachine.create()';

export class TransactionalMachine extends MachineBase {
  /** Why a `RaftNode` refuses this machine. */
  readonly nodeRefusal: string = NEEDS_CLUSTER;
  /** By version. */
  readonly #additions: ReadonlyMap<number, Additions>;
  /** The timer that waits for an index, with the `progress` of the additions at its attempt. */
  #indexWait: { readonly id: number; readonly progress: number | undefined } | undefined;
  /** The timer at which this leader has stopped, with the time of its next attempt. */
  #stalled: PendingTimer | undefined;
  /** The names of the timers that this leader passes over, with the version that lacks each. */
  readonly #lacked = new Map<string, number>();
  /** The version whose first state `state` has made. Any other version begins with a migration. */
  #firstVersion = 0;
  #hasMigrated = false;
  /** The writes since the last trial of a version began. */
  #laterWrites: LaterWrites | undefined;
  /** Outside of a cluster, the newest rules apply, and an index is built at once. */
  readonly #ownScope: IndexScope = {
    supports: () => true,
    accepts: () => true,
    admit: () => undefined,
    warn: (kind, message) => this.mistakes.warn(kind, message),
    defer(build) {
      while (!build());
    },
  };

  /** Throws ERR_INVALID_OPTION for a first state that is not accepted. */
  constructor(definition: CheckedDefinition, reader: CommandReader) {
    const additions = additionsOf(definition);
    super(definition, reader);
    this.#additions = additions;
    try {
      this.#checkFirstState();
    } catch (error) {
      // An earlier definition may break the rules for rows, if it has only logged commands.
      if (definition.version === 1) throw error;
    }
  }

  /** The constraints and invariants of the active version. */
  get rules(): CheckedRules | undefined {
    const { version } = this.contents;
    return isDeleted(this.newest, version) ? undefined : definitionFor(this.newest, version).rules;
  }

  /** Undefined while the log holds commands. */
  get additions(): Additions | undefined {
    if (this.#additions.size === 0 || this.position === undefined) return undefined;
    const { contents } = this;
    return this.#additions.get(contents.version)?.at(contents);
  }

  /** The member promises to call `build` of the additions, and `walk` of their rewrites. */
  buildAdditionsAhead(): void {
    for (const additions of this.#additions.values()) {
      additions.buildsAhead = true;
    }
  }

  /** No leader creates these declared fields, and `migrate` does not get them. */
  keepDeleted(fields: ReadonlySet<string>): void {
    for (const additions of this.#additions.values()) additions.deletedFields = fields;
  }

  /** Outside of a cluster: creates what `state` declares, as a leader would. */
  addDeclared(context: ApplyContext): void {
    while (this.additions?.isDue) this.commit(this.record(MIGRATE, context), context);
  }

  override query(call: MachineCall): MachineReply {
    // The getter compares the state again if an entry has changed it.
    void this.additions;
    return super.query(call);
  }

  override beginAt(version: number): void {
    super.beginAt(version);
    this.#checkFirstState();
  }

  /** Like `beginAt`, for a version whose commands 0.8.0 or an earlier release logs. */
  beginWithCommands(version: number): void {
    super.beginAt(version);
    this.position = undefined;
  }

  protected override guarded(query: NamedFunction): NamedFunction {
    if (this.position === undefined) return query;
    return readOnlyQuery(query, this.#additions.get(this.contents.version));
  }

  /** Throws ERR_INVALID_OPTION on any member but one of `openCluster`, which passes nothing. */
  override memberStarted(member?: StartedMemberInfo): void {
    if (member !== undefined) throw invalidArgument(NEEDS_CLUSTER);
  }

  override tryMigration(entry: ApplyContext): void {
    const { version } = this.contents;
    if (isDeleted(this.newest, version)) throw deletedTooEarly('the cluster', version);
    const additions = entry.machineVersion > version ? this.#additions.get(version) : undefined;
    // A field that a state with logged commands lacks was deleted by one of them.
    if (this.position !== undefined) {
      additions?.fillForMigration(this.state, this.outline?.withTables(this.state));
    }
    this.#hasMigrated = entry.machineVersion > version;
    super.tryMigration(contextOfStep(entry, this.#stepAt(entry.index)));
  }

  /**
   * Makes the first state or the migrated state that of a transactional version, which begins at
   * entry `index`. It yields between slices, and throws a `RowError` if the state breaks a rule.
   *
   * The move from logged commands also refuses a row over `maxBytes`. The commands that change such
   * a row have worked so far, and would all fail afterwards, with no way back.
   */
  *startVersion(
    index: number,
    maxBytes: number = MAX_BYTES,
  ): Generator<undefined, void, undefined> {
    const isMove = this.position === undefined && index > 0;
    // A migration must compute no NaN, but data from before the rules may have some.
    const isMigrated = this.position !== undefined && this.contents.version !== this.#firstVersion;
    const partsDate = isMove ? this.#watchOfDates() : undefined;
    yield* checkRows(this.state, isMove ? maxBytes : undefined, isMigrated, partsDate);
    yield* this.#checkConstraints(index, isMove && !this.#hasMigrated);
    const isDeclared = indexScope()?.supports('ownIndexes') !== false;
    const { indexes } = (isDeclared && this.#additions.get(this.contents.version)) || {};
    this.position = new ChangePosition(index, this.#stepAt(index), indexes?.firstDeclarations);
  }

  /** Like `capture`, but change sets may be applied between its steps. */
  captureView(purpose: CapturePurpose): CaptureSteps {
    return this.capture(purpose, true);
  }

  outlineWithout(fields: readonly string[], use: OutlineUse): StateOutline {
    const outline = new StateOutline(this.contents, this.rules, fields, use, this.#laterWrites);
    if (use === 'trial') this.#laterWrites = outline.laterWrites;
    return outline;
  }

  unbuiltIndex(declared: DeclaredMaps): PreparedIndex | undefined {
    return unbuiltIndexOf(this.state, declared);
  }

  /** The caller must end the turn before anything else uses this machine. */
  beginTurn(scope: IndexScope): Turn {
    const { additions, contents, runner } = this;
    const found = definitionFor(this.newest, contents.version);
    // The functions of a later version must not run on the state of a deleted one.
    const definition = isDeleted(this.newest, contents.version)
      ? { ...found, ...NO_FUNCTIONS }
      : found;
    const lacksTimer = (name: string) => {
      this.#lacked.set(name, contents.version);
      const message =
        `the timer '${name}' is due, but the leader's definition does not have it. Timers with ` +
        'that name wait until a member that has it leads, and other timers go on. To discard ' +
        'them, define that timer with an empty function';
      scope.warn(`lacked timer ${name}`, message);
    };
    const lacksRoom = (timer: PendingTimer, { timeMs, wallMs = timeMs }: ApplyContext) => {
      const { isDate, name } = timer;
      this.#stalled = { ...timer, dueMs: (isDate ? wallMs : timeMs) + STALLED_MS };
      const message =
        `the timer '${name}' throws, and the quota has no room for more dead letters. This timer ` +
        'and all later timers wait. Release a fix, make room, or add memory';
      scope.warn(`stalled timer ${name}`, message);
    };
    const lacksIndex = (id: number) => {
      this.#indexWait = { id, progress: additions?.progress };
    };
    const position = this.position as ChangePosition;
    const parts = { definition, runner, scope, lacksRoom, lacksTimer, nextTimer: this.#nextTimer };
    return new Turn({ contents: { ...contents, position }, additions, lacksIndex, ...parts });
  }

  /** Applies a committed change set, unless that was computed from another state. */
  commit(logged: LoggedChanges, entry: ApplyContext): MachineReply {
    if (indexScope() === undefined) return this.#inOwnScope(() => this.commit(logged, entry));
    const { contents, position, runner } = this;
    const set = unpackChanges(logged);
    if (position?.head !== set.base) return STALE;
    this.#laterWrites?.advance(set.base, entry.index);
    position.head = entry.index;
    position.lastStep = lastStepOf(set);
    position.declarations = set.declarations ?? position.declarations;
    return applyChanges(contents, set, entry, ({ error, kind, name, rows }) => {
      if (rows !== undefined) this.#applyRows(contents, rows);
      if (kind === 'command') return;
      const failure = error && { error: errorOf(error) };
      const title = kind === 'timer' ? name : `${name}.${kind}`;
      if (runner !== undefined)
        runner.fired(kind === 'timer' ? kind : 'message', title, entry.index, failure);
      else if (failure !== undefined)
        this.mistakes.tell(`${title} threw, and has changed nothing`, failure.error, {});
    });
  }

  /** Runs a call as a leader would, and changes nothing. */
  record(call: MachineCall, entry: ApplyContext): LoggedChanges {
    for (let maxSteps = Number.POSITIVE_INFINITY, needsSlices = false; ;) {
      const turn = this.beginTurn(indexScope() ?? this.#ownScope);
      const given = { call, entry, by: '', maxBytes: MAX_BYTES, maxSteps };
      try {
        const recorded = needsSlices ? finished(turn.runInSlices(given)) : turn.run(given);
        if ('set' in recorded) return recorded.set;
        if ('maxSteps' in recorded) maxSteps = recorded.maxSteps;
        else needsSlices = true;
      } finally {
        turn.end();
      }
    }
  }

  override apply(call: MachineCall, context: ApplyContext, keepsMessages?: boolean): MachineReply {
    if (this.position === undefined) return super.apply(call, context, keepsMessages);
    if (indexScope() === undefined) return this.#inOwnScope(() => this.apply(call, context));
    const kind = isCall(call) ? kindOfCall(call) : 'query';
    // A member applies patches here too, and gets its additions only from the log.
    if (kind !== 'patch') this.addDeclared(context);
    this.#migrateTo(context);
    if (RECORDED_CALLS.includes(kind)) return this.commit(this.record(call, context), context);
    // A patch runs only the library's code, so it is logged as it is.
    if (kind === 'patch') (this.position as ChangePosition).head = context.index;
    if (kind === 'patch') this.#additions.get(this.contents.version)?.forget();
    return super.apply(call, context, true);
  }

  override tick(context: ApplyContext): void {
    if (this.position === undefined) return super.tick(context);
    const { timeMs, wallMs = timeMs } = context;
    const dueMs = this.nextDeadlineMs(wallMs - timeMs) ?? Number.POSITIVE_INFINITY;
    if (dueMs <= timeMs) this.apply(MIGRATE, context);
  }

  /** It leaves out the position, so a call that changes nothing leaves the digest as it is. */
  override digest(): string {
    return new MachineSnapshots().digest({ ...this.contents, position: undefined });
  }

  /** `aheadMs` is how far the time of day is ahead of log time. */
  override nextDeadlineMs(aheadMs: number = 0): number | undefined {
    if (this.additions?.isDue) return 0;
    const { messages, records } = this.contents;
    const next = this.#nextTimer(aheadMs);
    const timer = next?.id === this.#stalled?.id ? this.#stalled : next;
    const timerMs = timer === undefined ? Number.POSITIVE_INFINITY : logTimeOf(timer, aheadMs);
    const dueMs = Math.min(timerMs, cancellationDeadlineOf(messages), records.deadlineMs);
    return Number.isFinite(dueMs) ? dueMs : undefined;
  }

  readonly #nextTimer = (aheadMs: number): PendingTimer | undefined => {
    const { timers, version } = this.contents;
    const timer = timers.firstOf((name) => this.#lacked.get(name) !== version, aheadMs);
    const wait = this.#indexWait;
    const isWaiting = wait && wait.id === timer?.id && wait.progress === this.additions?.progress;
    return isWaiting ? undefined : timer;
  };

  /** A logged command could change a shared Date through one row, and so change the other row. */
  #watchOfDates(): (path: string, other: string) => void {
    const definition = definitionFor(this.newest, this.contents.version);
    const setter = this.#hasMigrated ? undefined : findDateSetter(definition);
    let hasWarned = false;
    return (path, other) => {
      const shared = `${path} and ${other} hold the same Date`;
      if (setter) throw new RowError(`${shared}, which ${setter} may change; store a copy`);
      const message = `${shared}. After the conversion, each row has its own copy`;
      if (!hasWarned) indexScope()?.warn('shared date', message);
      hasWarned = true;
    };
  }

  /** Rows from `state` count as stored rows, so that a new constraint stops no member's start. */
  *#checkConstraints(index: number, isStored: boolean): Generator<undefined, void, undefined> {
    const { contents, outline } = this;
    const kept = outline && (yield* outline.check(this));
    const { rules, state } = kept ?? this;
    if (rules === undefined) return;
    requireConstrainedFields(rules, state);
    if (index === 0 || isStored || contents.version === this.#firstVersion) return;
    const text = yield* describeViolations(rules, state, kept);
    if (text !== undefined) throw violationError(text);
  }

  #applyRows({ state, version }: MachineContents, rows: Uint8Array): void {
    applyRows(state, rows);
    this.#additions.get(version)?.changed(rows);
    if (this.#laterWrites?.wantsChanges !== true) this.#laterWrites = undefined;
    else for (const change of decodeChanges(rows)) this.#laterWrites.note(change);
  }

  #migrateTo(context: ApplyContext): void {
    const { version } = this.contents;
    super.apply(MIGRATE, contextOfStep(context, this.#stepAt(context.index)));
    if (context.machineVersion > version) finished(this.startVersion(context.index));
  }

  #stepAt(index: number): number {
    return Math.max(index, (this.position?.lastStep ?? -1) + 1);
  }

  #inOwnScope<R>(run: () => R): R {
    return withIndexScope(this.#ownScope, run, undefined);
  }

  #checkFirstState(): void {
    this.position = undefined;
    this.#firstVersion = this.contents.version;
    if (isDeleted(this.newest, this.contents.version)) return;
    try {
      finished(this.startVersion(0));
    } catch (cause) {
      if (!(cause instanceof RowError)) throw cause;
      const details = { outcome: 'not-applied', cause } as const;
      throw new CoxswainError('ERR_INVALID_OPTION', `defineMachine: ${cause.message}`, details);
    }
  }
}

function finished<R>(steps: Generator<undefined, R, undefined>): R {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

function readOnlyQuery(query: NamedFunction, additions: Additions | undefined): NamedFunction {
  const run: NamedFunction['run'] = (state, input, context) => {
    const ask = (view: unknown) => {
      try {
        // The query may change its input, and run again.
        const answer = query.run(view, isObject(input) ? queryCopy(input) : input, context);
        return isPromised(answer) ? answer : copyOf(answer, 'result');
      } catch (error) {
        throw keepErrorData(error);
      }
    };
    return readOnly(additions?.forQuery(state) ?? state, ask, additions, takeReadWatch());
  };
  return { ...query, run };
}
