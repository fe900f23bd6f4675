// Encodes the state of a custom machine, and lets the event loop run between slices.
import { createHash } from 'node:crypto';
import type { Clock } from '../../../contracts/index.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import type {
  AnyDefinedMachine,
  CapturedState,
  CapturePurpose,
  CaptureSteps,
  FunctionMachine,
} from '../../../machines/defined/index.ts';
import { inBackground } from '../core/background-steps.ts';

/**
 * The machine from `create`. It lacks the members of `FunctionMachine` if the host has wrapped it.
 */
export type Instance = Omit<ReturnType<AnyDefinedMachine['create']>, 'apply'> &
  Pick<FunctionMachine, 'apply'> &
  Partial<
    Pick<
      FunctionMachine,
      | 'beginAt'
      | 'capture'
      | 'code'
      | 'contents'
      | 'load'
      | 'loader'
      | 'outbox'
      | 'pendingTimers'
      | 'position'
      | 'runner'
      | 'state'
      | 'tryMigration'
      | 'whenFull'
    >
  >;

export type { CapturedState };

export interface CaptureDeps {
  readonly clock: Pick<Clock, 'now' | 'soon'>;
  /** Is called after each slice. */
  readonly progressed: () => void;
}

/** A state of one slice needs no promise. It never rejects, because `fault` says what is wrong. */
export function captureState(
  machine: Instance,
  purpose: CapturePurpose,
  deps: CaptureDeps,
): CapturedState | Promise<CapturedState> {
  if (machine.capture === undefined) return captureWhole(machine);
  return runCapture(machine.capture(purpose), deps);
}

/** Takes the first step at once, and the others when `earlier` has resolved. */
export function runCapture(
  steps: CaptureSteps,
  { clock, progressed }: CaptureDeps,
  earlier?: Promise<unknown>,
): CapturedState | Promise<CapturedState> {
  const advance = (): CapturedState | undefined => {
    try {
      const { value } = steps.next();
      if (value === undefined) progressed();
      return value;
    } catch (error) {
      return failed(error);
    }
  };
  const finish = () => inBackground(clock, advance);
  return advance() ?? earlier?.then(finish) ?? finish();
}

/** Calls `snapshot` of a wrapped machine. It blocks the event loop. */
function captureWhole(machine: Instance): CapturedState {
  try {
    const source = machine.snapshot() as Uint8Array | Iterable<Uint8Array>;
    const chunks = source instanceof Uint8Array ? [source] : [...source];
    const hash = createHash('sha256');
    for (const chunk of chunks) hash.update(chunk);
    const items = chunks.reduce((sum, { length }) => sum + length, 0);
    const size = { items, heapBytes: items, externalBytes: 0 };
    return { ...size, fault: undefined, digest: hash.digest('hex'), chunks };
  } catch (error) {
    return failed(error);
  }
}

function failed(error: unknown): CapturedState {
  const fault = messageOf(error);
  return { items: 0, heapBytes: 0, externalBytes: 0, fault, digest: 'failed', chunks: [] };
}
