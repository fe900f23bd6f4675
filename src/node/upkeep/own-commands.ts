// Logs the commands that the state machine itself asks for with `ownCommand`, such as the settings
// of a new cluster. The leader logs them, one at a time.
import type { Codec, StateMachine } from '../../contracts/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { membersOf } from '../../raft/index.ts';
import type { AppliedPoint } from '../machine/applied-point.ts';
import type { OwnEntries } from './own-entries.ts';

export interface OwnCommandsParts {
  readonly state: RaftState;
  readonly machine: Pick<StateMachine<never, unknown>, 'ownCommand'> & {
    readonly leastVersion: number;
  };
  readonly commands: Pick<Codec<unknown>, 'encode'>;
  readonly entries: Pick<OwnEntries, 'isUnderWay' | 'log' | 'stepDown'>;
  readonly applied: Pick<AppliedPoint, 'index' | 'machineVersion'>;
}

/** A faulty machine that always wants another command leaves an idle cluster alone after these. */
const MAX_IN_A_ROW = 32;

export class OwnCommands {
  readonly #parts: OwnCommandsParts;
  /** When the next command may be logged, so that a faulty state machine cannot fill the log. */
  #restedMs = Number.NEGATIVE_INFINITY;
  /** A command was wanted too early. An idle cluster applies nothing that would ask again. */
  #isDeferred = false;
  /** The commands that were logged since the machine last wanted none. */
  #inARow = 0;

  constructor(parts: OwnCommandsParts) {
    this.#parts = parts;
  }

  nextExpiry(): number {
    return this.#isDeferred && this.#inARow < MAX_IN_A_ROW
      ? this.#restedMs
      : Number.POSITIVE_INFINITY;
  }

  expire(nowMs: number): void {
    if (nowMs < this.nextExpiry()) return;
    this.check(nowMs);
    this.#isDeferred = false;
  }

  checkSoon(): void {
    this.#isDeferred = true;
  }

  stepDown(): void {
    this.#isDeferred = false;
    this.#parts.entries.stepDown();
  }

  /** Called when entries have been applied. */
  check(nowMs: number = this.#parts.state.now): void {
    const { applied, commands, entries, machine, state } = this.#parts;
    if (machine.ownCommand === undefined || state.role !== 'leader' || entries.isUnderWay) return;
    if (applied.machineVersion < machine.leastVersion) return;
    // Entries of earlier leaders may contain the command already, so they are applied first.
    if (applied.index < (state.log.runs.at(-1)?.from ?? 0)) return;
    if (this.#isDeferred && nowMs < this.#restedMs) return;
    const members = membersOf(state.config).length;
    const command = machine.ownCommand({ machineVersion: applied.machineVersion, members });
    this.#isDeferred = command !== undefined && nowMs < this.#restedMs;
    if (command === undefined) this.#inARow = 0;
    if (command === undefined || this.#isDeferred) return;
    this.#inARow++;
    this.#restedMs = nowMs + state.options.heartbeatMs;
    entries.log(commands.encode(command));
  }
}
