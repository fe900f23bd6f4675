// Finds the line of the host's code that has thrown an error which may come from a bug.
import { isLikelyBug } from '../lib/error-helpers.ts';

/** Also true for errors that some programs throw on purpose, so use it only for log output. */
export function mayBeBug(thrown: unknown): thrown is Error {
  const name = (thrown as Partial<Error> | null | undefined)?.name;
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
