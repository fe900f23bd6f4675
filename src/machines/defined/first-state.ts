// The state with which a defined machine begins.

import { UnsupportedValue } from '../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type MachineContents, MachineSnapshots, WHOLE_FORMAT } from './machine-snapshot.ts';
import { SnapshotLoader } from './snapshot-loader.ts';
import { PendingTimers } from './timers/timers.ts';

export interface FirstState {
  /** A copy, so members in one process share nothing even if `state` returns a constant. */
  readonly state: unknown;
  /** Bytes that stand for the state. */
  readonly print: Uint8Array;
}

/** Throws ERR_INVALID_OPTION if the state cannot be saved. */
export function copyFirstState(state: object): FirstState {
  const contents = { state, version: 1, timers: new PendingTimers() };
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
