// The default logger: one line on stderr for each warning and each error.
import type { Logger } from '../contracts/index.ts';
import { printable } from '../errors.ts';
import { isLikelyBug } from '../lib/error-helpers.ts';

export const stderrLogger: Logger = {
  debug: () => undefined,
  info: () => undefined,
  warn: writeLine,
  error: writeLine,
};

function writeLine(fields: object, message: string): void {
  const details = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}: ${textOf(value)}`);
  const line = details.length === 0 ? message : `${message} (${details.join('; ')})`;
  process.stderr.write(`coxswain: ${printable(line)}\n`);
}

function textOf(value: unknown): string {
  if (value instanceof Error) {
    const place = isLikelyBug(value) ? placeOf(value) : '';
    return `${Reflect.get(value, 'code') ?? value.name} ${value.message}${place}`;
  }
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

/** The first frame of the stack that is in the application's own code, or the empty string. */
function placeOf({ message, stack }: Error): string {
  const frames =
    String(stack)
      .replace(message, '')
      .match(/(?<=^ {4})at .*:\d+:\d+\)?$/gm) ?? [];
  const caller = frames.find((frame) => !/[ (]node:|[\\/]node_modules[\\/]/.test(frame));
  return caller === undefined ? '' : ` ${caller}`;
}
