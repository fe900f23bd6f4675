// Judges each new entry of a site by the rules about clocks and tombstones.
import type { KvCommand } from '../../../src/kv/index.ts';
import { hybridTimeMs, type SiteLog } from '../../../src/versions/index.ts';
import { eventsIn } from './events-in.ts';
import type { World } from './world.ts';

interface JudgedEntry {
  readonly opened: KvCommand;
  readonly timeMs: number;
}

/** The default of `maxClockAheadMs`, and the carry of a hybrid time. */
const MAX_AHEAD_MS = 60_001;

/** Call it once the entry is applied. */
export function findBrokenRule(
  { maxTombstones, plan }: World,
  { opened, timeMs }: JudgedEntry,
  log: SiteLog,
): string | undefined {
  const events = new Set(eventsIn(opened));
  const isOld = Boolean(plan.oldSteps);
  if (events.has('dead letter: clock') && !isOld) return 'lets a version wait for a clock';
  if (!plan.purges && maxTombstones === undefined) {
    if (opened.type === 'forget') return 'purges tombstones that have room';
    // Keys from before a site's first engine, or before its upgrade, leave no trace.
    const mayInfer = isOld || plan.extremes?.isNamedLater === true;
    if (events.has('deletion by absence') && !mayInfer) return 'takes a missing key for a deletion';
  }
  for (const { key, namespace, received } of opened.type === 'write' ? opened.writes : []) {
    const time = received === undefined ? log.latest(namespace, key)?.stamp.hlc : undefined;
    if (time && hybridTimeMs(time) > timeMs + MAX_AHEAD_MS) return `dates ${key} ahead`;
  }
  return undefined;
}
