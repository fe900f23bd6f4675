// Checks the options `signal` and `timeoutMs`, which every call of a node takes.
import type { WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { checkInteger, checkObject, invalidOption } from '../../host/index.ts';
import { checkKnown, MAX_TIMER_MS } from '../../lib/check-arguments.ts';
import type { Wait } from '../requests/requests.ts';

/** Throws ERR_INVALID_OPTION, or ERR_ABORTED for a signal that is aborted already. */
export function checkWaitOptions(
  call: string,
  options: WaitOptions,
  known: readonly string[],
  defaults: Wait,
): Wait {
  checkObject(`${call}: options`, options);
  checkKnown(`${call}: `, options, known);
  const { signal, timeoutMs = defaults.timeoutMs } = options;
  checkInteger(`${call}: timeoutMs`, timeoutMs, 1, MAX_TIMER_MS);
  checkSignal(call, signal);
  if (signal?.aborted === true) {
    throw new CoxswainError('ERR_ABORTED', `${call}: the signal was aborted before the call`, {
      outcome: 'not-applied',
      retryable: true,
      cause: signal.reason,
    });
  }
  return { signal, timeoutMs };
}

export function checkSignal(call: string, signal: unknown): void {
  if (signal === undefined || signal instanceof AbortSignal) return;
  throw invalidOption(`${call}: signal`, signal, 'an AbortSignal');
}
