// Encodes the state of a custom machine, and lets the event loop run between slices.
import type { Clock } from '../../../contracts/index.ts';
import { inBackground } from '../../../host/index.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import type {
  AnyDefinedMachine,
  CapturedState,
  CapturePurpose,
  CaptureSteps,
  TransactionalMachine,
} from '../../index.ts';

/** The machine from `create`, with the optional methods that a host may have added. */
export type Instance = TransactionalMachine &
  Pick<
    ReturnType<AnyDefinedMachine['create']>,
    'isAllowedOverQuota' | 'memberClosing' | 'memberEnded' | 'quotas'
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
function failed(error: unknown): CapturedState {
  const fault = messageOf(error);
  return { items: 0, heapBytes: 0, externalBytes: 0, fault, digest: 'failed', chunks: [] };
}
