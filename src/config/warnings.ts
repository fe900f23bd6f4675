// Collects the warnings about keys, so that a thousand keys with one cause give one message.
import { printable } from '../errors.ts';
import { warnProcess } from '../host/index.ts';
import type { Warn } from './formats/format.ts';
import { quoted } from './tree.ts';

export class Warnings {
  readonly #troubles = new Map<string, { readonly first?: string; readonly count: number }>();

  readonly add: Warn = (trouble, key) => {
    const { count = 0, first = key } = this.#troubles.get(trouble) ?? {};
    this.#troubles.set(trouble, { ...(first !== undefined && { first }), count: count + 1 });
  };

  report(onWarning: (message: string) => void = warnProcess): void {
    for (const [trouble, { count, first }] of this.#troubles) {
      const more = count > 1 ? ` and ${count - 1} more` : '';
      onWarning(printable(first === undefined ? trouble : `${trouble}: ${quoted(first)}${more}`));
    }
  }
}
