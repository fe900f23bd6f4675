// The default logger: one line on stderr for each warning, each error and each recovery, and
// for each notice: a change that is no fault, but that an operator may have to look up later.
import type { Logger } from '../contracts/index.ts';
import { printable } from '../errors.ts';
import { mayBeBug, placeOfBug } from './place-of-bug.ts';

export const stderrLogger: Logger = {
  debug: () => undefined,
  info(
    fields: Partial<Record<'notice' | 'recovered', unknown>> | undefined,
    message: string,
  ): void {
    const { notice, recovered, ...others } = fields ?? {};
    if (notice === true || recovered === true) writeLine(others, message);
  },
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
    const place = mayBeBug(value) ? placeOfBug(value) : '';
    return `${Reflect.get(value, 'code') ?? value.name} ${value.message}${place && ` ${place}`}`;
  }
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}
