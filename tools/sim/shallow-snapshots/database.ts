// A database with a write-ahead log, and the state machine on it. Transactions are atomic, but a
// power cut loses any number of the last ones that were not synced.
import { json } from 'node:stream/consumers';
import type { Committed, LogPosition, StateMachine } from '../../../src/contracts/index.ts';
import type { Random } from '../../../src/testkit/simulator/index.ts';

export interface DatabaseState {
  readonly position: LogPosition;
  /** Every command that was applied, in order. */
  readonly commands: readonly string[];
}

export const NO_STATE: DatabaseState = { position: { index: 0, term: 0 }, commands: [] };

/** A command is appended to the list, and its result is the new length. */
export type ListMachine = StateMachine<string, number, void, readonly string[]>;

export class SimulatedDatabase {
  /** The state that was synced last, and those after each later transaction. */
  #states: DatabaseState[] = [NO_STATE];

  get state(): DatabaseState {
    return this.#states.at(-1) ?? NO_STATE;
  }

  get synced(): DatabaseState {
    return this.#states[0] ?? NO_STATE;
  }

  commit(state: DatabaseState): void {
    this.#states.push(state);
  }

  /** Makes a state durable, with nothing after it. */
  reset(state: DatabaseState): void {
    this.#states = [state];
  }

  cutPower(draw: Random): void {
    this.reset(draw.chance(0.5) ? this.synced : draw.pick(this.#states));
  }
}

export interface ListMachineParts {
  readonly database: SimulatedDatabase;
  readonly isSyncing: boolean;
  /** Takes some time. It never resolves if the process ends before that, or in this call. */
  readonly step: (name: string) => Promise<void>;
  readonly isAlive: () => boolean;
}

/** It has no `digest`: otherwise members would repair what the judge has to find. */
export function listMachine({ database, isAlive, isSyncing, step }: ListMachineParts): ListMachine {
  const applyBatch = (entries: readonly Committed<string>[]) => {
    const { index, term } = entries.at(-1)?.context ?? database.state.position;
    const before = database.state.commands;
    const commands = [...before, ...entries.map(({ command }) => command)];
    if (isAlive()) database.commit({ position: { index, term }, commands });
    return entries.map((_, at) => before.length + at + 1);
  };
  const syncApplied = async () => {
    await step('before a sync');
    database.reset(database.state);
    await step('after a sync');
  };
  return {
    applyBatch,
    apply: (command, context) => applyBatch([{ command, context }])[0] ?? 0,
    query: () => database.state.commands,
    lastApplied: () => database.state.position,
    ...(isSyncing && { syncApplied }),
    snapshot: () => slowly(Buffer.from(JSON.stringify(database.state)), step),
    async restore(chunks) {
      const state = (await json(chunks)) as DatabaseState;
      await step('before a restore');
      database.commit(state);
      await step('after a restore');
    },
  };
}

async function* slowly(bytes: Buffer, step: ListMachineParts['step']): AsyncGenerator<Uint8Array> {
  const half = bytes.length >> 1;
  yield bytes.subarray(0, half);
  await step('within a copy');
  yield bytes.subarray(half);
}
