// The state with which a defined machine begins.

import { UnsupportedValue } from '../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../errors.ts';
import { invalidOption, isThenable } from '../../host/index.ts';
import { isObject, isPlainObject } from '../../lib/check-arguments.ts';
import { CallRecords } from '../effects/call-records.ts';
import { MessageStore } from '../effects/outbox/message-store.ts';
import { PendingTimers } from '../effects/timers.ts';
import { type MachineContents, MachineSnapshots, WHOLE_FORMAT } from './machine-snapshot.ts';
import { PatchLog } from './patch-log.ts';
import { SnapshotLoader } from './snapshot-loader.ts';

export interface FirstState {
  /** A copy, so members in one process share nothing even if `state` returns a constant. */
  readonly state: unknown;
  /** Bytes that stand for the state. */
  readonly print: Uint8Array;
}

/** The names of the fields of a plain object, or else what kind of object the state is. */
export function fieldsOf(state: unknown): readonly string[] {
  if (!isPlainObject(state)) return [`[${(state as object).constructor?.name}]`];
  return Object.keys(state).filter((key) => state[key] !== undefined);
}

/** Throws ERR_INVALID_OPTION unless it is an object. */
export function checkState(name: string, state: unknown): object {
  if (isObject(state) && !isThenable(state)) return state;
  const accepted = 'an object, an array, a map or a set, which commands change in place';
  throw invalidOption(`defineMachine: ${name}`, state, accepted);
}

/** Throws ERR_INVALID_OPTION if the state is no object, or cannot be saved. */
export function copyFirstState(create: () => unknown): FirstState {
  const state = checkState('the result of state', create());
  const contents = {
    state,
    version: 1,
    timers: new PendingTimers(),
    messages: new MessageStore(),
    patches: new PatchLog(),
    records: new CallRecords(),
  };
  const snapshots = new MachineSnapshots();
  const loader = new SnapshotLoader({ supported: 1 });
  try {
    let print: Uint8Array | undefined;
    let format: number | undefined;
    for (const chunk of snapshots.whole(contents, 'copy')) {
      loader.add(chunk);
      // The last chunk of format 1 is the state, and may be a view of a buffer that is much longer.
      if (format === WHOLE_FORMAT) print = new Uint8Array(chunk);
      format ??= chunk[0];
    }
    print ??= Buffer.from(snapshots.digest(contents));
    return { state: (loader.finish() as MachineContents).state, print };
  } catch (error) {
    if (!(error instanceof UnsupportedValue)) throw error;
    const details = { outcome: 'not-applied', cause: error } as const;
    throw new CoxswainError('ERR_INVALID_OPTION', `defineMachine: ${error.message}`, details);
  }
}
