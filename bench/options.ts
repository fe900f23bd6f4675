// The command line of npm run bench.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ROW_NAMES, type RowName } from './clients/row-names.ts';

export interface BenchOptions {
  /** The names of the benches, in this order. Empty means all. */
  readonly names: readonly string[];
  /**
   * Measures each row only for a moment. The tables look as usual, but the numbers mean nothing.
   */
  readonly smoke: boolean;
  /** Benches such as transfers, databases, pauses and failover measure less, to save time. */
  readonly brief: boolean;
  /** How often each row is measured. */
  readonly rounds: number;
  /** The numbers of keys for keys, clients, sync, devices, reconcile, shared and migration. */
  readonly keys: readonly number[] | undefined;
  /** The size of the database in the bench on-disk. */
  readonly megabytes: number | undefined;
  /** The rows of the bench clients. Undefined means all. */
  readonly rows: readonly RowName[] | undefined;
  /** The sizes of the table in the bench pauses, for which --rows has numbers. */
  readonly tableRows: readonly number[] | undefined;
  /** How many leaders the bench failover kills in its first row, and in each other row. */
  readonly kills: number;
  readonly otherKills: number;
  /** Another built checkout, for the benches that can compare two builds. */
  readonly checkout: string | undefined;
  /** More built checkouts, which the bench service runs with read leases. */
  readonly withLeases: readonly string[];
  /** A checkout of github.com/hoytech/negentropy, to compare with. It is not on npm. */
  readonly negentropy: string | undefined;
  /** The file for all results. */
  readonly json: string | undefined;
}

export const USAGE =
  'npm run bench -- [keys] [clients] [memory] [reads] [snapshots] [store] ' +
  '[sync] [reconcile] [locks] [registry] [databases] [monitor] [machines] ' +
  '[transfers] [service] [archive] [restore] [outbox] [queries] [migration] ' +
  '[walks] [starts] [steps] ' +
  '[sync-mirror] [sync-splits] [devices] [devices-used] [devices-deleted] [devices-hub] ' +
  '[cluster] [failover] [overload] [restart] [shared] [on-disk] [pauses] [--smoke] ' +
  '[--brief] [--rounds N] [--megabytes N] [--keys N,…] [--rows NAME,…|N,…] [--kills N] ' +
  '[--other-kills N] [--checkout PATH] [--with-leases PATH,…] [--negentropy PATH] [--json FILE]';

const MIN_KEYS = 10;

/** Reads the command line. Throws for unknown options. */
export function parseOptions(args: readonly string[]): BenchOptions {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      smoke: { type: 'boolean', default: false },
      brief: { type: 'boolean', default: false },
      rounds: { type: 'string' },
      keys: { type: 'string' },
      megabytes: { type: 'string' },
      rows: { type: 'string' },
      kills: { type: 'string', default: '40' },
      'other-kills': { type: 'string' },
      checkout: { type: 'string' },
      'with-leases': { type: 'string' },
      negentropy: { type: 'string' },
      json: { type: 'string' },
    },
  });
  const rounds = toCount('rounds', values.rounds ?? (values.smoke ? '1' : '3'));
  const kills = toCount('kills', values.kills);
  const otherKills = toCount('other-kills', values['other-kills'] ?? values.kills);
  const keys = values.keys?.split(',').map(Number);
  if (keys?.every((count) => Number.isInteger(count) && count >= MIN_KEYS) === false) {
    const accepted = `whole numbers from ${MIN_KEYS}, with commas between them`;
    throw new RangeError(`--keys is ${values.keys}; accepted: ${accepted}`);
  }
  const given = values.rows?.split(',');
  const hasSizes = positionals.includes('pauses');
  const rows = hasSizes ? undefined : given?.map(toRowName);
  const { brief, checkout, json, negentropy, smoke } = values;
  if (checkout !== undefined) requireBuilt('checkout', checkout);
  const withLeases = values['with-leases']?.split(',') ?? [];
  for (const folder of withLeases) requireBuilt('with-leases', folder);
  return {
    names: positionals,
    smoke,
    brief,
    rounds,
    keys,
    megabytes: values.megabytes === undefined ? undefined : toCount('megabytes', values.megabytes),
    rows,
    tableRows: hasSizes ? given?.map((text) => toCount('rows', text)) : undefined,
    kills,
    otherKills,
    checkout,
    withLeases,
    negentropy,
    json,
  };
}

function requireBuilt(name: string, folder: string): void {
  if (existsSync(join(folder, 'dist/cli/main.js'))) return;
  throw new RangeError(`--${name} is ${folder}, which has no dist; run npm run build there`);
}

function toCount(name: string, text: string): number {
  const count = Number(text);
  if (Number.isInteger(count) && count >= 1) return count;
  throw new RangeError(`--${name} is ${text}; accepted: a whole number of at least 1`);
}

function toRowName(text: string): RowName {
  const name = ROW_NAMES.find((each) => each === text);
  if (name !== undefined) return name;
  throw new RangeError(`--rows has '${text}'; accepted: ${ROW_NAMES.join(', ')}`);
}
