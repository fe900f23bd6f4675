// Fingerprints of runs of keys. Two sites that have much in common compare them first, and then
// send only the runs that differ.
import { encodeUtf8 } from '../../lib/encodings.ts';
import { fingerprint } from '../../lib/fingerprint.ts';
import { dotText, type SiteLog, type Version } from '../../versions/index.ts';
import type { Scan } from './checkpoint.ts';
import type { Digests, RangeDigest } from './messages.ts';

/** The number of keys behind one digest. */
export const RUN_KEYS = 64;

/** The most runs in one question. */
const MAX_RUNS = 16;
/** No run has this digest. */
const DIFFERENT = -1;

/**
 * Digests of the keys that this site has behind a place, deletions left out.
 *
 * `waiting` are keys of which a version waits here as a dead letter. Their runs always differ: the
 * other site may have deleted the key since, and without that deletion the letter would bring it
 * back.
 */
export function digestsBehind(
  log: SiteLog,
  { behind, namespace }: Scan,
  waiting: readonly string[] = [],
  runKeys: number = RUN_KEYS,
): Digests {
  const runs: RangeDigest[] = [];
  let run: Version[] = [];
  const add = (upTo: string): void => {
    const from = runs.at(-1)?.upTo ?? behind;
    const isWaiting = waiting.some((key) => key > from && key <= upTo);
    runs.push({ upTo, digest: isWaiting ? DIFFERENT : digestOf(run) });
  };
  for (const version of log.behind(namespace, behind)) {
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

/** Equal only if the keys, their contents and their contexts are. */
export function digestOf(versions: readonly Version[]): number {
  let text = '';
  for (const { checksum, key, stamp } of versions) {
    const ctx = Object.entries(stamp.ctx)
      .map(([site, revision]) => `${site}:${revision}`)
      .sort();
    text += `${key}\n${checksum}${stamp.hlc}${dotText(stamp.dot)} ${ctx.join(' ')}\n`;
  }
  return fingerprint(encodeUtf8(text));
}
