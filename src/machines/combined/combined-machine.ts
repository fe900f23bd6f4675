// Several state machines in one log. Each gets the commands and queries that name it, and sees
// nothing of the others.
import type {
  ApplyContext,
  OwnCommandContext,
  Quota,
  SnapshotMeta,
  SnapshotSource,
  StartedMemberInfo,
  StateMachine,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isThenable } from '../../host/index.ts';
import type {
  LeaseAction,
  LeasingMachine,
  RecoveringMachine,
  WarningMachine,
} from '../abilities/index.ts';
import { type PartSnapshot, PartsReader, packParts } from './combined-snapshot.ts';
import { checkVersions, leastRowOf } from './part-versions.ts';
import type {
  AnyMachine,
  PartAnswer,
  PartCommand,
  PartQuery,
  PartResult,
  Parts,
  PartVersions,
} from './parts.ts';

/** A part as it is called here: what it is given was checked by the types of `partOf`. */
type UntypedPart = StateMachine<unknown, unknown, unknown, unknown>;
type PartEnvelope = { readonly part: string; readonly command: unknown };

/** In an incremental snapshot, one of these precedes each name, and says what the bytes are. */
const CHANGES = '+';
const WHOLE = '=';

/**
 * Several state machines in one log. `combineMachines` creates it, and `partOf` uses its parts.
 *
 * @category Combined machines
 */
export class CombinedMachine<P extends Parts>
  implements StateMachine<PartCommand<P>, PartResult<P>, PartQuery<P>, PartAnswer<P>>
{
  readonly version: number;
  /** @internal */
  readonly leastVersion: number;
  readonly returnsCopies: boolean;
  readonly changesSince?: (index: number) => Promise<SnapshotSource>;
  readonly restoreChanges?: (
    chunks: AsyncIterable<Uint8Array>,
    meta: SnapshotMeta,
  ) => Promise<void>;
  readonly digest?: () => Promise<string>;
  readonly nextDeadlineMs?: () => number | undefined;
  readonly ownCommand?: (context: OwnCommandContext) => unknown;
  /** @internal */
  readonly recoveryCommands?: (store: string, wallMs: number) => readonly unknown[];
  readonly quotas?: () => readonly Quota[];
  /** @internal */
  readonly innerMachines: readonly object[];
  readonly #versions: readonly PartVersions<P>[];
  /** In the order of their names, so that every member calls them in the same order. */
  readonly #parts: ReadonlyMap<string, UntypedPart>;
  /**
   * The version of the last entry that was applied. The digest covers the parts that are active
   * there.
   */
  #machineVersion = 1;

  /** Throws ERR_INVALID_OPTION. */
  constructor(parts: P, versions: readonly PartVersions<P>[]) {
    checkVersions(parts, versions);
    const names = Object.keys(parts).sort();
    const all = names.map((name) => parts[name] as AnyMachine as UntypedPart);
    this.#parts = new Map(names.map((name, at) => [name, all[at] as UntypedPart]));
    this.innerMachines = all;
    this.#versions = versions.map((row) => ({ ...row }));
    this.version = versions.length;
    this.leastVersion = leastRowOf(parts, versions);
    this.returnsCopies = all.every(({ returnsCopies }) => returnsCopies === true);
    // The node does more for machines that have these.
    if (all.some((part) => part.digest !== undefined)) this.digest = () => this.#digest();
    if (all.some((part) => part.nextDeadlineMs !== undefined)) {
      this.nextDeadlineMs = () => {
        const deadlines = all.flatMap((part) => part.nextDeadlineMs?.() ?? []);
        return deadlines.length === 0 ? undefined : Math.min(...deadlines);
      };
    }
    if (all.some(isIncremental)) {
      this.changesSince = (index) => this.#changesSince(index);
      this.restoreChanges = (chunks, meta) => this.#restore(chunks, meta, true);
    }
    if (all.some((part) => part.ownCommand !== undefined)) {
      this.ownCommand = (context) => this.#ownCommand(context);
    }
    if (all.some((part) => 'recoveryCommands' in part)) {
      this.recoveryCommands = (store, wallMs) => this.#recoveryCommands(store, wallMs);
    }
    if (all.some((part) => part.quotas !== undefined)) {
      this.quotas = () => all.flatMap((part) => part.quotas?.() ?? []);
    }
  }

  apply(
    envelope: PartCommand<P>,
    context: ApplyContext,
  ): PartResult<P> | PromiseLike<PartResult<P>> {
    this.#machineVersion = context.machineVersion;
    // A command that came in another way than through `partOf` may be anything.
    const { command, part: name }: Partial<PartEnvelope> = envelope ?? {};
    const part = this.#parts.get(name ?? '');
    const version = this.#versionOf(name ?? '', context.machineVersion);
    const wrap = (result: unknown) => ({ part: name, result }) as PartResult<P>;
    // A member with newer code must not apply what the others cannot.
    if (part === undefined || version === undefined) {
      return { part: name, result: undefined, isMissing: true } as unknown as PartResult<P>;
    }
    const result = part.apply(command, contextOf(context, version));
    return isThenable(result) ? (result as PromiseLike<unknown>).then(wrap) : wrap(result);
  }

  query({ part: name, query }: PartQuery<P>): PartAnswer<P> | PromiseLike<PartAnswer<P>> {
    const part = this.#parts.get(name);
    if (part?.query === undefined) {
      const message = `the combined machine has no part '${name}' that answers queries`;
      throw new CoxswainError('ERR_INVALID_OPTION', message);
    }
    const wrap = (answer: unknown) => ({ part: name, answer }) as PartAnswer<P>;
    const answer = part.query(query);
    return isThenable(answer) ? (answer as PromiseLike<unknown>).then(wrap) : wrap(answer);
  }

  /** A part that has reached a quota does not stop the commands of other parts. */
  isAllowedOverQuota(envelope: PartCommand<P>): boolean {
    const { command, part: name }: Partial<PartEnvelope> = envelope ?? {};
    const part = this.#parts.get(name ?? '');
    const isFull = part?.quotas?.().some(({ limitBytes, usedBytes }) => usedBytes >= limitBytes);
    return isFull !== true || part?.isAllowedOverQuota?.(command) === true;
  }

  /** @internal */
  leaseActionOf(envelope: unknown): LeaseAction | undefined {
    const { command, part: name }: Partial<PartEnvelope> = envelope ?? {};
    const part = this.#parts.get(name ?? '') as Partial<LeasingMachine> | undefined;
    return part?.leaseActionOf?.(command);
  }

  /** @internal */
  isAllowedOnLowDisk(envelope: unknown): boolean {
    const { command, part: name }: Partial<PartEnvelope> = envelope ?? {};
    const part = this.#parts.get(name ?? '') as Partial<LeasingMachine> | undefined;
    return part?.isAllowedOnLowDisk?.(command) === true;
  }

  async tick(context: ApplyContext): Promise<void> {
    this.#machineVersion = context.machineVersion;
    for (const [name, part] of this.#parts) {
      const version = this.#versionOf(name, context.machineVersion);
      if (version !== undefined) await part.tick?.(contextOf(context, version));
    }
  }

  /** Every part captures its state now. The bytes may be read later. */
  async snapshot(): Promise<SnapshotSource> {
    const machineVersion = this.#machineVersion;
    const taken = [...this.#parts].map(async ([name, part]): Promise<PartSnapshot> => {
      return [name, await part.snapshot()];
    });
    return packParts(machineVersion, await Promise.all(taken));
  }

  restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    return this.#restore(chunks, meta, false);
  }

  /** A part that cannot tell its changes gives its whole state. */
  async #changesSince(index: number): Promise<SnapshotSource> {
    const machineVersion = this.#machineVersion;
    const taken = [...this.#parts].map(async ([name, part]): Promise<PartSnapshot> => {
      const changes = isIncremental(part) ? await part.changesSince?.(index) : undefined;
      if (changes !== undefined) return [CHANGES + name, changes];
      return [WHOLE + name, await part.snapshot()];
    });
    return packParts(machineVersion, await Promise.all(taken));
  }

  async #restore(
    chunks: AsyncIterable<Uint8Array>,
    meta: SnapshotMeta,
    isMarked: boolean,
  ): Promise<void> {
    const reader = new PartsReader(chunks);
    this.#machineVersion = await reader.machineVersion();
    for (let label = await reader.next(); label !== undefined; label = await reader.next()) {
      const name = isMarked ? label.slice(1) : label;
      const part = this.#parts.get(name);
      if (part === undefined) {
        const message = `the snapshot has a part '${name}', which this combined machine lacks`;
        throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
      }
      const machineVersion = this.#versionOf(name, meta.machineVersion) ?? 1;
      const restore = isMarked && label.startsWith(CHANGES) ? part.restoreChanges : part.restore;
      if (restore === undefined) {
        const message = `the snapshot has changes for '${name}', which lacks restoreChanges()`;
        throw new CoxswainError('ERR_STORE_FORMAT', message);
      }
      const own = reader.chunks();
      await restore.call(part, unended(own), { ...meta, machineVersion });
      // A machine need not read to the end.
      for await (const _ of own);
    }
  }

  warningOfOptions(context: OwnCommandContext): string | undefined {
    const warnings = [...this.#parts.values()].map((part) =>
      (part as Partial<WarningMachine>).warningOfOptions?.(context),
    );
    return warnings.filter(Boolean).join('. ') || undefined;
  }

  memberStarted(member?: StartedMemberInfo): void {
    this.#machineVersion = 1;
    for (const part of this.#parts.values()) part.memberStarted?.(member);
  }

  memberClosing(): Promise<void> | undefined {
    const cleanups = [...this.#parts.values()].flatMap((part) => part.memberClosing?.() ?? []);
    return cleanups.length === 0 ? undefined : Promise.all(cleanups).then(() => undefined);
  }

  memberEnded(fault?: Error): void {
    for (const part of this.#parts.values()) part.memberEnded?.(fault);
  }

  async #digest(): Promise<string> {
    const digests: string[] = [];
    for (const [name, part] of this.#parts) {
      const isActive = this.#versionOf(name, this.#machineVersion) !== undefined;
      if (isActive && part.digest !== undefined) digests.push(`${name} ${await part.digest()}`);
    }
    return digests.join(', ');
  }

  #ownCommand({ machineVersion, members }: OwnCommandContext): PartEnvelope | undefined {
    for (const [name, part] of this.#parts) {
      const version = this.#versionOf(name, machineVersion);
      if (version === undefined) continue;
      const command = part.ownCommand?.({ machineVersion: version, members });
      if (command !== undefined) return { part: name, command };
    }
    return undefined;
  }

  #recoveryCommands(store: string, wallMs: number): readonly PartEnvelope[] {
    return [...this.#parts].flatMap(([name, part]) => {
      const commands = (part as Partial<RecoveringMachine>).recoveryCommands?.(store, wallMs) ?? [];
      return commands.map((command) => ({ part: name, command }));
    });
  }

  #versionOf(name: string, machineVersion: number): number | undefined {
    const row = this.#versions[machineVersion - 1];
    return row !== undefined && Object.hasOwn(row, name) ? row[name] : undefined;
  }
}

function isIncremental({ changesSince, restoreChanges }: UntypedPart): boolean {
  return changesSince !== undefined && restoreChanges !== undefined;
}

/** The same entry, for a part whose version has another number. */
function contextOf(context: ApplyContext, machineVersion: number): ApplyContext {
  if (context.machineVersion === machineVersion) return context;
  const { index, session, term, timeMs, wallMs = timeMs } = context;
  return { index, term, timeMs, wallMs, session, machineVersion, random: () => context.random() };
}

/** Leaving a loop early must not end the generator, which still has to skip the rest. */
function unended(chunks: AsyncIterator<Uint8Array>): AsyncIterable<Uint8Array> {
  return { [Symbol.asyncIterator]: () => ({ next: () => chunks.next() }) };
}
