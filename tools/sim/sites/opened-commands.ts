// Unwraps the transaction inside a chunked, composed or block command, so that its writes can be
// checked one by one.

import { expandCommand } from '../../../src/kv/commands/version-blocks.ts';
import type { KvCommand } from '../../../src/kv/index.ts';
import { ChunkedTransactions } from '../../../src/kv/state/chunks.ts';
import { loadChecksum } from '../../../src/lib/checksum.ts';

const checksum = await loadChecksum();

export class CommandOpener {
  readonly #chunks = new ChunkedTransactions();

  /** Call it once for each command of a log, in order. Contents that are composed are missing. */
  open(command: KvCommand, timeMs: number): KvCommand {
    if (command.type === 'compose') return this.open(command.transaction, timeMs);
    if (command.type === 'chunk') {
      this.#chunks.expire(timeMs);
      const added = this.#chunks.add(command, timeMs);
      const whole = 'transaction' in added ? added.transaction : undefined;
      return whole === undefined ? command : this.open(whole, timeMs);
    }
    const opened = expandCommand(command, Number.POSITIVE_INFINITY, checksum);
    return typeof opened === 'string' ? command : opened.command;
  }
}
