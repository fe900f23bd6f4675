// Range digests: one hash for each run of consecutive keys. Two sites that have many keys in common
// compare digests first, and then transfer only the runs that differ.
import { encodeWtf8 } from '../../../lib/encodings.ts';
import { fingerprint } from '../../../lib/fingerprint.ts';
import type { SiteLog, Version } from '../../../versions/index.ts';
import { dotText } from '../../../versions/internal.ts';
import type { Scan } from '../formats/checkpoint.ts';
import type { Digests, RangeDigest } from '../formats/messages.ts';

/** The number of keys that one digest covers. */
export const RUN_KEYS = 64;

/** The maximum number of runs in one request. */
const MAX_RUNS = 16;
/** A digest that matches no run. */
const DIFFERENT = -1;

/**
 * Returns the digests of the local keys after a scan position, ignoring deletions.
 *
 * `deadKeys` are the keys that have a dead letter here. Their runs always differ: the other site
 * may have deleted the key since, and without that deletion the dead letter would resurrect it.
 */
export function digestsAfter(
  log: SiteLog,
  { afterKey, namespace }: Scan,
  deadKeys: readonly string[] = [],
  runKeys: number = RUN_KEYS,
): Digests {
  const runs: RangeDigest[] = [];
  let run: Version[] = [];
  const add = (upTo: string): void => {
    const from = runs.at(-1)?.upTo ?? afterKey;
    const hasDeadLetter = deadKeys.some((key) => key > from && key <= upTo);
    runs.push({ upTo, digest: hasDeadLetter ? DIFFERENT : digestOf(run) });
  };
  for (const version of log.behind(namespace, afterKey)) {
    if (version.deleted) continue;
    if (runs.length === MAX_RUNS) return { runs, isAll: false };
    run.push(version);
    if (run.length < runKeys) continue;
    add(version.key);
    run = [];
  }
  const last = run.at(-1);
  if (last !== undefined) add(last.key);
  return { runs, isAll: true };
}

/** Two digests are equal only if the keys, their contents and their causal contexts are. */
export function digestOf(versions: readonly Version[]): number {
  let text = '';
  for (const { checksum, key, stamp } of versions) {
    const ctx = Object.entries(stamp.ctx)
      .map(([site, revision]) => `${site}:${revision}`)
      .sort();
    text += `${key}\n${checksum}${stamp.hlc}${dotText(stamp.dot)} ${ctx.join(' ')}\n`;
  }
  return fingerprint(encodeWtf8(text));
}
