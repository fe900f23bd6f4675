export { applyRows } from './apply-rows.ts';
export { checkRows } from './check-rows.ts';
export { copyOf } from './copy.ts';
export { CreatedPromise, LostWrites } from './lost-writes.ts';
export { PendingState, type Recording, readOnly } from './pending-state.ts';
export { RowError, StateDamaged } from './refusals.ts';
export { RunAgain, type RunMode } from './reruns.ts';
export { returnedState } from './returned-state.ts';
export { refuseNaNInput } from './stored-nan.ts';
