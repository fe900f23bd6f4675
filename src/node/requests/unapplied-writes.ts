// What the entries would change that a member has received and not yet applied. Only reads by a
// read lease ask for that, so nothing is decoded without them.
import type { Codec, LogEntry } from '../../contracts/index.ts';
import { decodeBody, decodeSessionBody } from '../../formats/index.ts';
import type { CommandFootprint, MachineGuard } from '../../machines/abilities/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { termAt } from '../../raft/index.ts';
import type { LogWindow } from '../log/log-window.ts';

export interface UnappliedWritesParts {
  readonly state: RaftState;
  readonly window: Pick<LogWindow, 'get'>;
  readonly options: {
    readonly codec: { readonly command: Pick<Codec<unknown>, 'decode'> };
    readonly stateMachine: { readonly guard?: MachineGuard | undefined };
  };
}

/** A member that is further behind asks the leader. */
const MAX_ENTRIES = 64;
const MAX_BYTES = 256 * 1024;
/** No query shows these. Any other kind but a command may change anything. */
const UNSEEN: readonly LogEntry['kind'][] = ['noop', 'session-open', 'session-close', 'fence'];
const NOTHING: CommandFootprint = { machine: undefined, rows: undefined };

export class UnappliedWrites {
  readonly #parts: UnappliedWritesParts;
  /** The footprints of the entries after `#after`, which all have this term. */
  readonly #footprints: CommandFootprint[] = [];
  #after = 0;
  #term = 0;
  /** The next entry may change anything. */
  #isStuck = false;

  constructor(parts: UnappliedWritesParts) {
    this.#parts = parts;
  }

  /** Undefined if an entry after `applied`, up to `index`, may change anything. */
  between(applied: number, index: number): readonly CommandFootprint[] | undefined {
    const { state, window } = this.#parts;
    const footprints = this.#footprints;
    // A leader replaces none of its own entries, so their footprints stay valid during its term.
    if (index - applied > MAX_ENTRIES || termAt(state.log, applied + 1) !== state.term)
      return undefined;
    const passed = applied - this.#after;
    if (passed < 0 || passed > footprints.length || this.#term !== state.term) {
      footprints.length = 0;
      this.#isStuck = false;
    } else if (passed > 0) footprints.splice(0, passed);
    this.#after = applied;
    this.#term = state.term;
    while (applied + footprints.length < index) {
      const entry = this.#isStuck ? undefined : window.get(applied + footprints.length + 1);
      const footprint = entry && entry.size <= MAX_BYTES ? this.#footprintOf(entry) : undefined;
      this.#isStuck = footprint === undefined;
      if (footprint === undefined) return undefined;
      footprints.push(footprint);
    }
    return footprints;
  }

  #footprintOf(entry: LogEntry): CommandFootprint | undefined {
    const { codec, stateMachine } = this.#parts.options;
    const { guard } = stateMachine;
    const { kind } = entry;
    if (UNSEEN.includes(kind)) return NOTHING;
    if (guard === undefined || (kind !== 'command' && kind !== 'session-command')) return undefined;
    try {
      return guard.footprintOf(
        kind === 'command'
          ? decodeBody(codec.command, entry, true)
          : decodeSessionBody(codec.command, entry, true, guard.projectionOf),
      );
    } catch {
      // Applying this entry will report what is wrong with it.
      return undefined;
    }
  }
}
