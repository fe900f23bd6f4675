// The command line of npm run bench.
import { parseArgs } from 'node:util';

export interface BenchOptions {
  /** The names of the benches, in this order. Empty means all. */
  readonly names: readonly string[];
  /**
   * Measures each row only for a moment. The tables look as usual, but the numbers mean nothing.
   */
  readonly smoke: boolean;
  /** How often each row is measured. */
  readonly rounds: number;
  /** The numbers of keys for the benches keys, clients, sync, reconcile and shared. */
  readonly keys: readonly number[] | undefined;
  /** A checkout of github.com/hoytech/negentropy, to compare with. It is not on npm. */
  readonly negentropy: string | undefined;
  /** The file for all results. */
  readonly json: string | undefined;
}

export const USAGE =
  'npm run bench -- [keys] [clients] [memory] [reads] [snapshots] [core] [idle] [store] ' +
  '[versions] [sync] [reconcile] [balancing] [locks] [registry] [databases] [monitor] [machines] ' +
  '[cluster] [failover] [restart] [shared] [--smoke] [--rounds N] [--keys N,…] ' +
  '[--negentropy PATH] [--json FILE]';

const MIN_KEYS = 10;

/** Reads the command line. Throws for unknown options. */
export function parseOptions(args: readonly string[]): BenchOptions {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      smoke: { type: 'boolean', default: false },
      rounds: { type: 'string' },
      keys: { type: 'string' },
      negentropy: { type: 'string' },
      json: { type: 'string' },
    },
  });
  const rounds = Number(values.rounds ?? (values.smoke ? 1 : 3));
  if (!Number.isInteger(rounds) || rounds < 1) {
    throw new RangeError(`--rounds is ${values.rounds}; accepted: a whole number of at least 1`);
  }
  const keys = values.keys?.split(',').map(Number);
  if (keys?.every((count) => Number.isInteger(count) && count >= MIN_KEYS) === false) {
    const accepted = `whole numbers from ${MIN_KEYS}, with commas between them`;
    throw new RangeError(`--keys is ${values.keys}; accepted: ${accepted}`);
  }
  const { json, negentropy, smoke } = values;
  return { names: positionals, smoke, rounds, keys, negentropy, json };
}
