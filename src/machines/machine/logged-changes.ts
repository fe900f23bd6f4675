// A change set as the lists that the log stores. No other file knows their positions.
//
// A member and its machine may come from two releases of this library, so change sets also pass
// between those two in this form.
import type { Projection } from '../../lib/projection.ts';
import type { OutboxRequest } from '../effects/outbox/outbox-calls.ts';
import type { MachineReply } from '../envelopes/envelopes.ts';
import type {
  ChangeSet,
  RecordedEffect,
  RecordedError,
  RecordedPolicy,
  RecordedStep,
  StepKind,
} from './change-set.ts';

export type LoggedChanges = readonly [
  base: number,
  index: number,
  timeMs: number,
  aheadMs: number,
  by: string,
  steps: readonly PackedStep[],
  reply: MachineReply | undefined,
  outbox?: readonly [request: OutboxRequest, policies: readonly RecordedPolicy[]] | undefined,
  isShared?: true | undefined,
  declarations?: string,
];

type PackedStep = readonly [
  /** Its position in `STEP_KINDS`. */
  kind: number,
  name: string,
  input: readonly [unknown] | number,
  rows: Uint8Array | undefined,
  effects: readonly RecordedEffect[],
  error?: RecordedError,
];

const STEP_KINDS: readonly StepKind[] = ['command', 'timer', 'done', 'failed'];

/** Only the history reads the steps' inputs, and applying the rows keeps none of their bytes. */
export const APPLIED_CHANGES: Projection = {
  parts: { 5: { items: { parts: { 2: 'skip', 3: 'view' } } } },
};

export function packChanges(set: ChangeSet): LoggedChanges {
  const { aheadMs, base, by, index, isShared, outbox, reply, steps, timeMs } = set;
  const always = [base, index, timeMs, aheadMs, by, steps.map(packStep), reply] as const;
  if (outbox !== undefined) return [...always, [outbox.request, outbox.policies]];
  if (set.declarations !== undefined) return [...always, undefined, undefined, set.declarations];
  return isShared ? [...always, undefined, true] : always;
}

// Destructuring a list runs an iterator, which is slow until V8 has optimized the function.

export function unpackChanges(set: LoggedChanges): ChangeSet {
  return {
    base: set[0],
    index: set[1],
    timeMs: set[2],
    aheadMs: set[3],
    by: set[4],
    steps: set[5].map(unpackStep),
    reply: set[6],
    outbox: set[7] && { request: set[7][0], policies: set[7][1] },
    isShared: set[8] === true,
    declarations: set[9],
  };
}

function unpackStep(step: PackedStep): RecordedStep {
  const kind = STEP_KINDS[step[0]] ?? 'command';
  return { kind, name: step[1], input: step[2], rows: step[3], effects: step[4], error: step[5] };
}

function packStep({ effects, error, input, kind, name, rows }: RecordedStep): PackedStep {
  const always = [STEP_KINDS.indexOf(kind), name, input, rows, effects] as const;
  return error === undefined ? always : [...always, error];
}
