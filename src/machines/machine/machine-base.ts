// The state of a defined machine, with its queries, snapshots, patches and migrations. It runs no
// command: `TransactionalMachine` does that, or a `CommandReader` for the log of an older release.

import type {
  ApplyContext,
  OwnCommandContext,
  SnapshotMeta,
  StartedMemberInfo,
  StateMachine,
} from '../../contracts/index.ts';
import { UnsupportedValue } from '../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../errors.ts';
import { HostMistakes, silentLogger } from '../../host/index.ts';
import type { CheckedDefinition, NamedFunction } from '../definition/check-definition.ts';
import {
  allCommandsOf,
  definitionFor,
  deletedTooEarly,
  isDeleted,
} from '../definition/definition-chain.ts';
import { parseRawCall } from '../definition/raw-input.ts';
import { CallRecords } from '../effects/call-records.ts';
import { causeOfEntry } from '../effects/outbox/message-id.ts';
import {
  cancellationDeadlineOf,
  type OutboxStats,
  outlookOf,
  statsOf,
} from '../effects/outbox/outbox.ts';
import {
  inputOfCall,
  isBuiltIn,
  isCall,
  KEYS_NOT_ACTIVE,
  keyOfCall,
  kindOfCall,
  MALFORMED,
  type MachineCall,
  type MachineDescription,
  type MachineReply,
  MIGRATE,
  nameOfCall,
  notActive,
  REFUSED,
  RETURNED,
  replyOf,
  subjectOf,
  unwrap,
} from '../envelopes/envelopes.ts';
import { isExhaustion, replyToError } from '../envelopes/machine-error.ts';
import { isPromised } from '../envelopes/step-faults.ts';
import { applyPatch } from '../inspection/apply-patch.ts';
import { isPatchRequest } from '../inspection/patch-calls.ts';
import { isRunDiscarded } from '../recorder/read-watch.ts';
import { NotCreated } from '../releases/additions/not-created.ts';
import { codeOf, type MachineCode } from '../releases/machine-code.ts';
import { checkOfMigration, migrateOnce, requireNewFields } from '../releases/migration.ts';
import type { StateOutline } from '../releases/outlines/state-outline.ts';
import type { ChangePosition } from '../state/change-position.ts';
import { copyFirstState } from '../state/first-state.ts';
import {
  type CapturePurpose,
  type CaptureSteps,
  type MachineContents,
  MachineSnapshots,
  storesIn,
} from '../state/machine-snapshot.ts';
import { SnapshotLoader } from '../state/snapshot-loader.ts';
import { bareScope } from '../values/bare-scope.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import {
  type IndexScope,
  indexScope,
  setIndexScope,
  withIndexScope,
} from '../values/large-map/index-scope.ts';
import { addErrorData } from './error-data.ts';
import { callIn, type MachineRunner } from './machine-runner.ts';
import { StepEffects } from './step-effects.ts';

/** Applies the entries of a log that holds commands, after the migration that each has caused. */
export interface CommandReader {
  command(
    machine: MachineBase,
    call: MachineCall,
    entry: ApplyContext,
    keepsMessages: boolean,
  ): MachineReply;
  outbox(machine: MachineBase, request: unknown, entry: ApplyContext): MachineReply;
  tick(machine: MachineBase, entry: ApplyContext): void;
}

export class MachineBase
  implements StateMachine<MachineCall, MachineReply, MachineCall, MachineReply>
{
  readonly version: number;
  readonly returnsCopies = true;
  readonly ownCommand?: (context: OwnCommandContext) => MachineCall | undefined;
  runner: MachineRunner | undefined;
  /** Undefined while the log holds commands. */
  position: ChangePosition | undefined;
  /** Exists in a copy whose state is an outline. */
  outline: StateOutline | undefined;
  /** The version of the package, for a member that is given a wrapper without the definition. */
  readonly release: string;
  readonly newest: CheckedDefinition;
  /** The definition that runs the version of the state. */
  definition: CheckedDefinition;
  readonly effects: StepEffects;
  mistakes: HostMistakes = new HostMistakes(silentLogger);
  readonly #bareScope = bareScope((kind, message) => this.mistakes.warn(kind, message));
  readonly #reader: CommandReader;
  readonly #snapshots = new MachineSnapshots();
  /** Between two parts of a snapshot that is being restored: the maps of the first. */
  #restoring: readonly EntryStore[] | undefined;
  #state: unknown;
  #records = new CallRecords();
  /** The version to which the state has been migrated. */
  stateVersion = 1;
  /** The last entry that was applied. */
  #index = 0;

  /** Throws ERR_INVALID_OPTION if the first state is no object, or cannot be saved. */
  constructor(definition: CheckedDefinition, reader: CommandReader) {
    this.#reader = reader;
    this.newest = definition;
    this.release = definition.release;
    this.definition = definitionFor(definition, 1);
    this.effects = new StepEffects(this.definition, (call) => subjectOf(this.runner?.name, call));
    this.effects.isReplay = true;
    this.version = definition.version;
    this.#state = copyFirstState(this.definition.state).state;
    // Queries would otherwise see the old state until somebody happens to send a command.
    if (this.version > 1) {
      this.ownCommand = ({ machineVersion }) =>
        machineVersion > this.stateVersion ? MIGRATE : undefined;
    }
  }

  get state(): unknown {
    return this.#state;
  }

  get pendingTimers(): number {
    return this.effects.timers.size;
  }

  /** Has each name that the newest definition or a stored message has. */
  get outbox(): readonly OutboxStats[] {
    return statsOf(this.effects.messages, this.newest.outbox);
  }

  get code(): MachineCode {
    return codeOf(this.newest);
  }

  /** The names of the commands that may be logged when the state has reached its quota. */
  get whenFull(): readonly string[] {
    return [...this.definition.commands].flatMap(([name, each]) => (each.whenFull ? [name] : []));
  }

  /**
   * Begins with the state that the definition of `version` creates, so that a new cluster need not
   * migrate. Call it before all else. Throws ERR_VERSION_UNSUPPORTED if that definition is deleted.
   */
  beginAt(version: number): void {
    if (isDeleted(this.newest, version)) throw deletedTooEarly('the log', version);
    const definition = definitionFor(this.newest, version);
    if (version === 1) return;
    if (definition !== this.definition) this.#state = copyFirstState(definition.state).state;
    this.#setVersion(version);
  }

  /** Migrates a copy as an entry would. Throws unless the result is like a new cluster's state. */
  tryMigration(entry: ApplyContext): void {
    const declared = (from: number) => {
      const fresh = new MachineBase(this.newest, this.#reader);
      fresh.beginAt(from);
      fresh.#migrate(entry, 'sample');
      return fresh.#state;
    };
    const check = checkOfMigration(
      this.newest,
      this.contents,
      entry.machineVersion,
      false,
      declared,
    );
    this.#migrate(entry, 'trial');
    check(this.#state);
  }

  /** With `keepsMessages`, a session also stores the message of a built-in error. */
  apply(call: MachineCall, context: ApplyContext, keepsMessages: boolean = false): MachineReply {
    const scope = this.#missingScope();
    if (scope === undefined) return this.#apply(call, context, keepsMessages);
    // A closure for `withIndexScope` would add half to the cost of a small command.
    setIndexScope(scope);
    try {
      return this.#apply(call, context, keepsMessages);
    } finally {
      setIndexScope(undefined);
    }
  }

  #apply(call: MachineCall, context: ApplyContext, keepsMessages: boolean): MachineReply {
    this.#index = context.index;
    if (context.machineVersion > this.stateVersion) this.#migrate(context);
    if (!isCall(call)) return MALFORMED;
    if (keyOfCall(call) !== undefined) return KEYS_NOT_ACTIVE;
    const kind = kindOfCall(call);
    if (kind === 'command') return this.#reader.command(this, call, context, keepsMessages);
    if (kind === 'outbox') return this.#reader.outbox(this, inputOfCall(call), context);
    if (kind === 'migrate') return [RETURNED, undefined];
    if (kind === 'patch') return this.#patch(inputOfCall(call), context);
    // The simulator sends some reads through the log.
    return this.query(call);
  }

  query(call: MachineCall): MachineReply {
    if (!isCall(call)) return MALFORMED;
    const name = nameOfCall(call);
    const input = inputOfCall(call);
    const machineVersion = this.stateVersion;
    if (kindOfCall(call) === 'outlook') {
      return [RETURNED, outlookOf(this.effects.messages, input as string)];
    }
    if (isBuiltIn(call)) {
      const commands = allCommandsOf(this.newest);
      const description: MachineDescription = {
        version: machineVersion,
        commands: [...commands.keys()],
        since: [...commands.values()].map(({ since }) => since),
      };
      return [RETURNED, description];
    }
    const handler = this.definition.queries.get(name);
    if (handler === undefined) {
      const { since = 0 } = this.newest.queries.get(name) ?? {};
      if (since > machineVersion) return notActive(since, machineVersion);
      return [REFUSED, 'unknown', 'the state machine of this member has no such query'];
    }
    if (handler.since > machineVersion) return notActive(handler.since, machineVersion);
    const parsed = parseRawCall(call, handler.input, this.runner?.name);
    if ('refusal' in parsed) return parsed.refusal;
    const query = this.guarded(handler);
    return this.run('query', name, query, inputOfCall(parsed.call), { machineVersion }, false);
  }

  protected guarded(query: NamedFunction): NamedFunction {
    return query;
  }

  nextDeadlineMs(): number | undefined {
    const { messages, timers } = this.effects;
    const timerMs = timers.first?.dueMs ?? Number.POSITIVE_INFINITY;
    const dueMs = Math.min(timerMs, cancellationDeadlineOf(messages));
    return Number.isFinite(dueMs) ? dueMs : undefined;
  }

  tick(context: ApplyContext): void {
    // Earlier releases ignore ticks, so one for another part of a combined machine changes nothing.
    if ((this.nextDeadlineMs() ?? Number.POSITIVE_INFINITY) > context.timeMs) return;
    const scope = this.#missingScope();
    if (scope !== undefined) return withIndexScope(scope, () => this.tick(context), 0);
    this.#index = context.index;
    if (context.machineVersion > this.stateVersion) this.#migrate(context);
    this.#reader.tick(this, context);
  }

  memberStarted(member?: StartedMemberInfo): void {
    if (member !== undefined) this.mistakes = new HostMistakes(member.logger);
  }

  snapshot(): Iterable<Uint8Array> {
    return this.#snapshots.whole({ ...this.contents, index: this.#index }, 'snapshot');
  }

  changesSince(index: number): Iterable<Uint8Array> | undefined {
    return this.#snapshots.changes({ ...this.contents, index: this.#index }, index);
  }

  /** Encodes the state in slices, and never in format 1. */
  capture(purpose: CapturePurpose, isViewed: boolean = false): CaptureSteps {
    return this.#snapshots.capture(this.contents, purpose, isViewed);
  }

  restore(chunks: AsyncIterable<Uint8Array>, meta?: SnapshotMeta): Promise<void> {
    return this.load(this.loader(meta?.hasMore), chunks);
  }

  restoreChanges(chunks: AsyncIterable<Uint8Array>, meta?: SnapshotMeta): Promise<void> {
    return this.load(this.loader(meta?.hasMore, this.#restoring ?? storesIn(this.#state)), chunks);
  }

  loader(hasMore: boolean = false, earlier: readonly EntryStore[] = []): SnapshotLoader {
    return new SnapshotLoader({ supported: this.version, hasMore, earlier });
  }

  /** Replaces the state by what the loader has, after these last chunks. */
  async load(loader: SnapshotLoader, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const chunk of chunks) loader.add(chunk);
    const contents = loader.finish();
    this.#restoring = contents === undefined ? loader.stores : undefined;
    if (contents === undefined) return;
    // The changes of a deleted version can still be applied, but its commands cannot.
    if (contents.position === undefined && isDeleted(this.newest, contents.version)) {
      throw deletedTooEarly('the snapshot', contents.version);
    }
    this.position = contents.position;
    this.#index = 0;
    this.#state = contents.state;
    this.#setVersion(contents.version);
    this.effects.timers = contents.timers;
    this.effects.messages = contents.messages;
    this.effects.patches = contents.patches;
    this.#records = contents.records;
  }

  digest(): string {
    return this.#snapshots.digest(this.contents);
  }

  get contents(): MachineContents {
    const { messages, patches, timers } = this.effects;
    const { position, stateVersion: version } = this;
    const records = this.#records;
    return { version, state: this.#state, timers, messages, patches, records, position };
  }

  #missingScope(): IndexScope | undefined {
    return indexScope() === undefined && this.runner === undefined ? this.#bareScope : undefined;
  }

  #patch(request: unknown, entry: ApplyContext): MachineReply {
    if (!isPatchRequest(request)) return MALFORMED;
    try {
      indexScope()?.admit('a patch');
      const { id, state } = applyPatch(this.contents, request, entry);
      this.#state = state;
      return [RETURNED, id];
    } catch (error) {
      if (!(error instanceof CoxswainError)) throw error;
      return replyToError(error, false);
    }
  }

  /** Runs a function of the user on the state itself. */
  run(
    kind: 'command' | 'query',
    name: string,
    { run }: NamedFunction,
    wrapped: unknown,
    context: unknown,
    isStored: boolean,
  ): MachineReply {
    let input: unknown;
    let result: unknown;
    try {
      input = unwrap(wrapped);
    } catch (error) {
      if (isExhaustion(error)) throw error;
      return MALFORMED;
    }
    try {
      result = callIn(this.runner, kind, name, run, this.#state, input, context);
    } catch (error) {
      if (isExhaustion(error, wrapped)) throw error;
      if (error instanceof NotCreated) return error.reply;
      if (!isRunDiscarded()) this.runner?.threw(kind, name, error);
      const reply = replyToError(error, isStored);
      const warn = this.runner?.warn ?? this.#bareScope.warn;
      return this.position ? addErrorData(reply, { name, error, warn }) : reply;
    }
    if (isPromised(result)) {
      return [REFUSED, 'result', 'it returned a promise; commands and queries must be synchronous'];
    }
    try {
      return replyOf(result);
    } catch (error) {
      if (!(error instanceof UnsupportedValue)) throw error;
      return [REFUSED, 'result', error.message];
    }
  }

  /** `openCluster` checks the fields on each member, as the leader may have another `migrate`. */
  #migrate(entry: ApplyContext, use?: 'sample' | 'trial'): void {
    const isReplay = use === undefined && this.position === undefined;
    const checksFields = use === undefined ? this.runner !== undefined : use === 'trial';
    const isStrict = checksFields && indexScope()?.supports('declaredShape') === true;
    const check =
      isStrict && checkOfMigration(this.newest, this.contents, entry.machineVersion, isReplay);
    try {
      const cause = `migrate ${causeOfEntry(entry)}`;
      this.effects.isReplay = isReplay;
      const context = this.effects.begin('migrate', entry, undefined, cause);
      for (let from = this.stateVersion; from < entry.machineVersion; from++) {
        const next = definitionFor(this.newest, from + 1);
        this.effects.names = next;
        // No command of a deleted version has run, so this is still the first state of a later one.
        if (!isDeleted(this.newest, from)) {
          const migrate = () =>
            migrateOnce(next, this.#state, from, context, this.outline, isReplay);
          this.#state = this.outline?.sealedDuring(this.#state, migrate) ?? migrate();
          if (checksFields) requireNewFields(next, this.#state);
        }
        this.#setVersion(from + 1);
      }
      if (check) check(this.#state);
    } finally {
      this.effects.isReplay = true;
      this.effects.end();
    }
  }

  #setVersion(version: number): void {
    this.stateVersion = version;
    this.definition = definitionFor(this.newest, version);
    this.effects.names = this.definition;
  }
}
