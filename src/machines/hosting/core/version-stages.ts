// How a transactional version of a machine begins: with its state in the log, apart from the tables
// that it keeps. So a replay needs neither `state` nor `migrate`, and neither has to be
// deterministic.
//
//   pause-machine ──▶ version-chunk, ... ──▶ resume-machine, which activates the version or not
//
// From the first entry to the last, the machine takes no call and fires no timer, and no member
// takes a snapshot. Only these entries decide that, so all members agree, also after a restart, and
// a change of the leader interrupts nothing. `../supervision/version-starts.ts` logs them.
import type { ApplyContext, Clock } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { nextTurn } from '../../../host/index.ts';
import type { Instance } from '../state/capture-state.ts';
import { ReceivedState } from '../state/received-state.ts';
import type { PauseMachine, VersionChunk, VersionOutline } from './commands.ts';

export interface StageDeps {
  readonly clock: Pick<Clock, 'now' | 'soon'>;
  readonly progressed: () => void;
  readonly birth: string | undefined;
}

/** One paused machine, and what has arrived of its next state. */
export class VersionStage {
  readonly pause: PauseMachine;
  /** The entry that has paused the machine. */
  readonly entry: ApplyContext;
  /** It receives the state. Undefined if this member's code lacks the machine. */
  readonly machine: Instance | undefined;
  /** The cluster instance ID at that entry. A restored cluster has another one. */
  readonly birth: string | undefined;
  /** When the stage last made progress, by this member's clock. */
  heardMs: number;
  /** Exists once the last chunk has been applied. It resolves with an error, if there is one. */
  loading: Promise<{ readonly cause: unknown } | undefined> | undefined;
  isLoaded = false;
  outline: VersionOutline | undefined;
  /** The length of the chunks so far. */
  bytes = 0;
  readonly #deps: StageDeps;
  readonly #received: ReceivedState | undefined;
  #chunks = 0;

  constructor(
    pause: PauseMachine,
    entry: ApplyContext,
    machine: Instance | undefined,
    deps: StageDeps,
  ) {
    this.pause = pause;
    this.entry = entry;
    this.machine = machine;
    this.birth = deps.birth;
    this.heardMs = deps.clock.now();
    this.#deps = deps;
    this.#received = machine && new ReceivedState(machine, deps.clock, true);
  }

  /** A chunk may be logged twice, and one of an abandoned stage may come late. */
  add({ bytes, isLast, outline, part, pause }: VersionChunk, loaded: () => void): void {
    if (pause !== this.entry.index || part !== this.#chunks || this.loading !== undefined) return;
    this.outline ??= outline;
    this.bytes += bytes.length;
    this.#chunks++;
    this.heardMs = this.#deps.clock.now();
    this.#received?.add(bytes);
    if (isLast) this.loading = this.#load().finally(loaded);
  }

  async #load(): Promise<{ readonly cause: unknown } | undefined> {
    const { clock, progressed } = this.#deps;
    const betweenChunks = () => {
      this.heardMs = clock.now();
      progressed();
      return nextTurn(clock);
    };
    try {
      await this.#received?.restore(betweenChunks);
      this.isLoaded = true;
      return undefined;
    } catch (cause) {
      return { cause };
    }
  }
}

export class VersionStages {
  /** The names of the paused machines. */
  paused: readonly string[] = [];
  readonly #stages = new Map<string, VersionStage>();

  get all(): readonly VersionStage[] {
    return [...this.#stages.values()];
  }

  /** A snapshot would lack the chunks before it. */
  get snapshotObstacle(): CoxswainError | undefined {
    const [name] = this.paused;
    if (name === undefined) return undefined;
    const message = `no snapshot can be taken while a version of the machine '${name}' is starting`;
    const details = { outcome: 'not-applied', retryable: true } as const;
    return new CoxswainError('ERR_STATE_MACHINE', message, details);
  }

  of(machine: string): VersionStage | undefined {
    return this.paused.length === 0 ? undefined : this.#stages.get(machine);
  }

  begin(stage: VersionStage): void {
    this.#stages.set(stage.pause.machine, stage);
    this.paused = [...this.#stages.keys()];
  }

  end(machine: string): void {
    this.#stages.delete(machine);
    this.paused = [...this.#stages.keys()];
  }

  clear(): void {
    for (const machine of this.paused) this.end(machine);
  }
}
