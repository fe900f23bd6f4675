// Creates the state with which a transactional version begins, for its trial and for its start.
//
// Wherever it can, it migrates only an outline of the earlier state, which omits the large tables
// that `migrate` does not read (`releases/outlines`).
import type { ApplyContext } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { inBackground } from '../../../host/index.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import {
  largeTablesOf,
  type OutlineUse,
  pathOfTable,
  rowCountOf,
  type StateOutline,
  type TransactionalMachine,
} from '../../index.ts';
import type { VersionOutline } from '../core/commands.ts';
import type { DefinedPart } from '../core/defined-part.ts';
import { IndexBuilds } from '../core/index-builds.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import { type CapturedState, captureState, runCapture } from '../state/capture-state.ts';
import type { Comparisons } from './comparisons.ts';
import type { SupervisionDeps } from './dependencies.ts';
import { migrateCopy, trialEntry } from './version-trials.ts';

export interface NextStateDeps extends SupervisionDeps {
  readonly chunkBytes: number;
  readonly maxCommandBytes: number;
  readonly comparisons: Comparisons;
}

export interface NextState extends Pick<CapturedState, 'chunks'> {
  readonly outline?: VersionOutline;
}

/** One run of `migrate` on an outline. Its result counts only if it needs no rows. */
interface OutlineAttempt {
  readonly needed: ReadonlySet<string>;
  readonly result: PromiseSettledResult<NextState | undefined>;
}

/** Each attempt finds one table that `migrate` reads, and copies all that were found before. */
const MAX_ATTEMPTS = 8;
/** Copying a table of this many rows makes a pause that callers notice. */
const WARNED_ROWS = 10_000;

export class NextStates {
  readonly #deps: NextStateDeps;

  constructor(deps: NextStateDeps) {
    this.#deps = deps;
  }

  /** Resolves with the fields that the start may omit. Rejects like `whole`. */
  async trial(part: DefinedPart, version: number): Promise<readonly string[]> {
    const entry = () => trialEntry(this.#deps, version);
    const state = this.#mayKeepTables(part) ? part.supervised?.machine.state : undefined;
    const large = largeTablesOf(state);
    const [tried] = await Promise.allSettled([
      this.outlined(part, entry, [...large.keys()], 'trial'),
    ]);
    const { omitted = [] } = (tried.status === 'fulfilled' && tried.value?.outline) || {};
    // A seal may cause an error by itself, so only a failure on the whole state counts.
    if (omitted.length === 0) {
      await this.whole(part, entry()).catch((error) => {
        throw tried.status === 'rejected' && error?.code === 'ERR_QUOTA_EXCEEDED'
          ? tried.reason
          : error;
      });
    }
    const cause =
      tried.status === 'rejected'
        ? `the migration fails without a copy (${messageOf(tried.reason)})`
        : 'migrate or a new constraint needs the rows';
    const isOmitted = new Set(omitted);
    this.#tellOfCopies(
      part,
      version,
      [...large].filter(([field]) => !isOmitted.has(field)),
      cause,
    );
    if (rowCountOf(state) >= WARNED_ROWS) {
      this.#tellOfCopies(
        part,
        version,
        [[null, rowCountOf(state)]],
        'only a table in a field can be kept',
      );
    }
    return omitted;
  }

  /** Rejects with what `state` or `migrate` throws, or with the rule that their result breaks. */
  async whole(part: DefinedPart, entry: ApplyContext, early?: CapturedState): Promise<NextState> {
    const { supervised } = part;
    const copy = part.createCopy() as TransactionalMachine;
    if (supervised === undefined) copy.beginAt(entry.machineVersion);
    else await this.#migrate(part, copy, early ?? (await supervised.capture('copy')), entry);
    return this.#finish(part, copy, entry);
  }

  /** Omits as many of these fields as `migrate` allows. Undefined if that is none. */
  async outlined(
    part: DefinedPart,
    entry: () => ApplyContext,
    fields: readonly string[],
    use: 'trial' | 'start',
  ): Promise<NextState | undefined> {
    let omitted = fields;
    for (let left = MAX_ATTEMPTS; left > 0 && omitted.length > 0; left--) {
      const attempt = await this.#attempt(part, entry(), omitted, use);
      const isProbed = use === 'trial' && attempt.needed.size === 0;
      const last = isProbed ? await this.#attempt(part, entry(), omitted, 'probe') : attempt;
      const { needed, result } = last;
      if (needed.size > 0) omitted = omitted.filter((field) => !needed.has(field));
      else if (attempt.result.status === 'rejected') throw attempt.result.reason;
      else if (result.status === 'rejected') throw result.reason;
      else return attempt.result.value;
    }
    return undefined;
  }

  /** True if this member has the state from which the source has made that outline. */
  async hasOutline(name: string, { digest, omitted }: VersionOutline): Promise<boolean> {
    const supervised = this.#deps.machine.find(name);
    if (supervised?.meter.views === undefined) return false;
    const { captured } = await this.#capture(supervised, omitted, 'start', 'digest');
    return (await captured)?.digest === digest;
  }

  /** Otherwise the whole state is logged, which every member can take, and which repairs it. */
  #mayKeepTables({ name, supervised }: DefinedPart): boolean {
    return supervised?.meter.views !== undefined && !this.#deps.comparisons.isUnequal(name);
  }

  async #attempt(
    part: DefinedPart,
    entry: ApplyContext,
    omitted: readonly string[],
    use: OutlineUse,
  ): Promise<OutlineAttempt> {
    const supervised = part.supervised as SupervisedMachine;
    const { captured, outline } = await this.#capture(supervised, omitted, use, 'copy');
    const create = async () => {
      const earlier = usable(await captured);
      const copy = part.createCopy() as TransactionalMachine;
      copy.outline = outline;
      await this.#migrate(part, copy, earlier, entry);
      // `migrate` may have caught the error of a seal.
      if (use === 'probe' || outline.needed.size > 0) return undefined;
      const { chunks } = await this.#finish(part, copy, entry);
      const logged = { kept: outline.keptIn(copy.state), omitted, digest: earlier.digest };
      // The lists share an entry with the first chunk.
      if (Buffer.byteLength(JSON.stringify(logged)) > this.#deps.chunkBytes / 2) {
        throw new RangeError('the names of the large tables do not fit into one log entry');
      }
      return { chunks, outline: logged };
    };
    const [result] = await Promise.allSettled([create()]);
    outline.laterWrites.isOpen = false;
    return { needed: outline.needed, result };
  }

  /** It waits for no walk over the whole state, because the machine may be paused. */
  async #capture(
    supervised: SupervisedMachine,
    omitted: readonly string[],
    use: OutlineUse,
    purpose: 'copy' | 'digest',
  ): Promise<{ outline: StateOutline; captured?: CapturedState | Promise<CapturedState> }> {
    const { clock } = this.#deps;
    return await supervised.betweenSteps(() => {
      const outline = (supervised.machine as TransactionalMachine).outlineWithout(omitted, use);
      if (!supervised.may.answer) return { outline };
      const captured = runCapture(outline.capture(purpose), { clock, progressed: () => undefined });
      supervised.meter.views?.keepOpen(captured);
      return { outline, captured };
    });
  }

  async #migrate(
    part: DefinedPart,
    copy: TransactionalMachine,
    earlier: CapturedState | undefined,
    entry: ApplyContext,
  ): Promise<void> {
    const captured = usable(earlier);
    const obstacle = this.#deps.machine.migrationObstacle(captured);
    if (obstacle !== undefined) throw obstacle;
    await migrateCopy(this.#deps, copy, captured, entry, this.#scopeOf(part));
  }

  /** Checks the rows of the copy, and encodes it. */
  async #finish(
    part: DefinedPart,
    copy: TransactionalMachine,
    entry: ApplyContext,
  ): Promise<NextState> {
    const { clock, maxCommandBytes } = this.#deps;
    const scope = this.#scopeOf(part);
    const steps = copy.startVersion(entry.index, maxCommandBytes);
    const { machineVersion: keysVersion } = this.#deps.node.status();
    const step = () => scope.run(keysVersion, () => steps.next().done || undefined, 0);
    if (step() === undefined) await inBackground(clock, step);
    return usable(await captureState(copy, 'copy', { clock, progressed: () => undefined }));
  }

  #scopeOf({ name: machine }: DefinedPart): IndexBuilds {
    return new IndexBuilds((kind, message) => {
      const text = `in the machine '${machine}', ${message}`;
      this.#deps.notices.once('warn', { machine }, text, `warned ${machine} ${kind}`);
    });
  }

  #tellOfCopies(
    { name: machine }: DefinedPart,
    version: number,
    copied: readonly (readonly [field: string | null, rows: number])[],
    cause: string,
  ): void {
    if (copied.length === 0) return;
    const tables = copied.map(([field]) => pathOfTable(field));
    const rows = copied.reduce((sum, [, count]) => sum + count, 0);
    const message =
      `version ${version} of the machine '${machine}' pauses its calls to copy ` +
      `${tables.join(', ')} (${rows} rows), because ${cause}. To avoid such a pause, see ` +
      'coxswain/docs/guide/changing-machines.md#rewriting-rows-in-portions';
    const level = rows < WARNED_ROWS ? 'info' : 'warn';
    this.#deps.notices.once(
      level,
      { machine, version, tables },
      message,
      `copies ${machine} ${version}`,
    );
  }
}

function usable(captured: CapturedState | undefined): CapturedState {
  if (captured !== undefined && captured.fault === undefined) return captured;
  const why = captured === undefined ? 'the machine is suspended' : captured.fault;
  throw new CoxswainError('ERR_STATE_MACHINE', `the state cannot be saved: ${why}`);
}
