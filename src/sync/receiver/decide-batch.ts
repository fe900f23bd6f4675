// Decides the outcome of each version in a batch. Most versions have no conflict and take a fast
// path, which reads the local machine synchronously. The others are decided concurrently, because
// their resolvers may be slow.
import type { KeyCondition, Write } from '../../kv/index.ts';
import { checkVersion, type Vector, type Version } from '../../versions/index.ts';
import type { RecordedConflict } from './conflict-store.ts';
import type { LocalKeys } from './local-keys.ts';
import { type VersionDecider, type VersionVerdict, writeOfReceived } from './version-decider.ts';
import type { Reception } from './version-planner.ts';

/** The maximum number of versions to compare, and of resolvers to run, concurrently. */
const MAX_AT_ONCE = 100;

export interface DecidedBatch {
  /** In the order of the versions. Each key occurs once. */
  readonly writes: readonly Write[];
  readonly receptions: readonly Reception[];
  readonly records: readonly RecordedConflict[];
  /** The keys of copies must still be free. */
  readonly conditions: readonly KeyCondition[];
  readonly open: readonly string[];
}

/** A version that cannot be decided on the fast path. */
interface SlowPathVersion {
  readonly version: Version;
  /** Its index among the versions. */
  readonly at: number;
  /** The number of fast-path writes before it. */
  readonly writesBefore: number;
}

const TAKEN: Reception = { type: 'taken' };
const KNOWN: Reception = { type: 'known' };

/** Without `localKeys`, every version is read through the proposer of `decider`. */
export async function decideBatch<V>(
  versions: readonly Version[],
  known: Vector,
  decider: VersionDecider<V>,
  localKeys: LocalKeys | undefined,
): Promise<DecidedBatch> {
  const receptions: Reception[] = [];
  const writes: Write[] = [];
  const slowPath: SlowPathVersion[] = [];
  const hasConflicts = localKeys?.hasConflict('') === true;
  for (const version of versions) {
    const { key } = version;
    const isFree = localKeys !== undefined && !(hasConflicts && localKeys.hasConflictAbout(key));
    const local = isFree ? localKeys.latest(key) : undefined;
    const decided = isFree ? decider.decideFast(local, version, known) : undefined;
    if (decided === undefined) {
      slowPath.push({ version, at: receptions.length, writesBefore: writes.length });
    } else if (decided === 'source') writes.push(writeOfReceived(version, local, 'source'));
    receptions.push(decided === 'source' ? TAKEN : KNOWN);
  }
  if (slowPath.length === 0) return { writes, receptions, records: [], conditions: [], open: [] };
  const scope = decider.scopeOf(versions, known);
  const verdicts = await mapConcurrently(slowPath, async ({ at, version }) => {
    const verdict = await decider.decide(checkVersion(version), scope);
    receptions[at] = verdict.reception;
    return verdict;
  });
  const all = slowPath.flatMap(({ writesBefore }, at) => {
    const simple = writes.slice(slowPath[at - 1]?.writesBefore ?? 0, writesBefore);
    return [...simple, ...writesOf(verdicts[at])];
  });
  const rest = writes.slice(slowPath.at(-1)?.writesBefore);
  return {
    writes: [...all, ...rest],
    receptions,
    records: verdicts.flatMap(({ recorded }) => recorded ?? []),
    conditions: verdicts.flatMap(({ condition }) => condition ?? []),
    open: verdicts.flatMap(({ open }) => open),
  };
}

/** Each decision has its own author, reason and labels, so they are part of its writes. */
function writesOf(verdict: VersionVerdict | undefined): readonly Write[] {
  const { origin, recorded, writes = [] } = verdict ?? {};
  const own = origin === undefined ? writes : writes.map((write) => ({ ...write, ...origin }));
  if (recorded === undefined) return own;
  const { superseded, write } = recorded;
  return [...(superseded ? [superseded] : []), ...own, { ...write, ...recorded.origin }];
}

/** Like `Promise.all(items.map(run))`, but with limited concurrency. */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  run: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const results: R[] = [];
  const left = items.entries();
  const work = async () => {
    for (const [at, item] of left) results[at] = await run(item);
  };
  await Promise.all(Array.from({ length: Math.min(MAX_AT_ONCE, items.length) }, work));
  return results;
}
