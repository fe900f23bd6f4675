// Finds the line of the host's code that has thrown an error which may come from a bug.
import { isLikelyBug } from '../lib/error-helpers.ts';

/** The codes with which the library refuses an argument or a write inside the host's function. */
const MISUSES: readonly unknown[] = ['ERR_INVALID_OPTION', 'ERR_COMMAND_ENCODING'];

/** Also true for errors that some programs throw on purpose, so use it only for log output. */
export function mayBeBug(thrown: unknown): thrown is Error {
  const { code, name } = Object(thrown);
  // A stale cursor is the caller's mistake.
  if (name === 'CoxswainError')
    return MISUSES.includes(code) && Object(thrown).data?.option !== 'cursor';
  return (
    isLikelyBug(thrown) || name === 'RangeError' || name === 'SyntaxError' || name === 'URIError'
  );
}

/** The first frame of the stack that is in the application's own code, or the empty string. */
export function placeOfBug({ message, stack }: Error): string {
  const frames =
    String(stack)
      .replace(message, '')
      .match(/(?<=^ {4})at .*:\d+:\d+\)?$/gm) ?? [];
  return frames.find((frame) => !/[ (]node:|[\\/]node_modules[\\/]/.test(frame)) ?? '';
}
