// Decides the outcome of each version in a batch. Most versions have no conflict and take a fast
// path, which reads the local machine synchronously. The others are decided concurrently, because
// their resolvers may be slow, and with pauses, because a merge may take long.
import type { KeyCondition, Write } from '../../kv/index.ts';
import { checkVersion, type Vector, type Version } from '../../versions/index.ts';
import type { RecordedConflict } from '../conflict-records/conflict-store.ts';
import type { LocalKeys } from './local-keys.ts';
import { type VersionDecider, type VersionVerdict, writeOfReceived } from './version-decider.ts';
import type { Reception, SharedWork } from './version-planner.ts';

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

interface FastPath {
  readonly writes: readonly Write[];
  /** Those of the slow path are still to be replaced. */
  readonly receptions: Reception[];
  readonly slowPath: readonly SlowPathVersion[];
}

interface SlowVerdict {
  readonly verdict: VersionVerdict;
  /** The revision of the key before the decision began. */
  readonly seen: number | undefined;
}

/**
 * A key that is written during a pause would make the site refuse the whole batch, so it is decided
 * again. The last round has no pauses, or a key that is written all the time would never be merged.
 */
const MAX_ROUNDS = 3;

const TAKEN: Reception = { type: 'taken' };
const KNOWN: Reception = { type: 'known' };

/** Without `localKeys`, every version is read through the proposer of `decider`. */
export async function decideBatch<V>(
  versions: readonly Version[],
  known: Vector,
  decider: VersionDecider<V>,
  localKeys: LocalKeys | undefined,
  work: SharedWork,
): Promise<DecidedBatch> {
  const decided = new Map<number, SlowVerdict>();
  const revisionOf = ({ key }: Version) => localKeys?.latest(key)?.revision;
  const isStale = ({ at, version }: SlowPathVersion) => {
    return !decided.has(at) || decided.get(at)?.seen !== revisionOf(version);
  };
  for (let round = 1; ; round++) {
    const revision = localKeys?.revision;
    const fastPath = decideFastPath(versions, known, decider, localKeys);
    if (!fastPath.slowPath.some(isStale)) return joined(fastPath, decided);
    // Each round chooses the keys of all copies anew.
    const due = fastPath.slowPath.filter((each) => {
      return isStale(each) || decided.get(each.at)?.verdict.record?.outcome === 'both';
    });
    const isLast = round === MAX_ROUNDS;
    const scope = decider.scopeOf(
      versions,
      known,
      isLast ? { ...work, pause: () => undefined } : work,
    );
    await runConcurrently(due, async ({ at, version }) => {
      const seen = revisionOf(version);
      decided.set(at, { seen, verdict: await decider.decide(checkVersion(version), scope) });
    });
    if (isLast || revision === localKeys?.revision) return joined(fastPath, decided);
  }
}

function decideFastPath<V>(
  versions: readonly Version[],
  known: Vector,
  decider: VersionDecider<V>,
  localKeys: LocalKeys | undefined,
): FastPath {
  const receptions: Reception[] = [];
  const writes: Write[] = [];
  const slowPath: SlowPathVersion[] = [];
  const hasConflicts = localKeys?.hasConflicts === true;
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
  return { writes, receptions, slowPath };
}

function joined(
  { receptions, slowPath, writes }: FastPath,
  decided: ReadonlyMap<number, SlowVerdict>,
): DecidedBatch {
  if (slowPath.length === 0) return { writes, receptions, records: [], conditions: [], open: [] };
  const verdicts = slowPath.map(({ at }) => {
    const { verdict } = decided.get(at) as SlowVerdict;
    receptions[at] = verdict.reception;
    return verdict;
  });
  const all = slowPath.flatMap(({ writesBefore }, at) => {
    const simple = writes.slice(slowPath[at - 1]?.writesBefore ?? 0, writesBefore);
    return [...simple, ...writesOf(verdicts[at] as VersionVerdict)];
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
function writesOf({ origin, recorded, writes }: VersionVerdict): readonly Write[] {
  const own = origin === undefined ? writes : writes.map((write) => ({ ...write, ...origin }));
  if (recorded === undefined) return own;
  const { superseded, write } = recorded;
  return [...(superseded ? [superseded] : []), ...own, { ...write, ...recorded.origin }];
}

/** Calls `run` for each item, with limited concurrency. */
export async function runConcurrently<T>(
  items: readonly T[],
  run: (item: T) => Promise<void>,
): Promise<void> {
  const left = items.values();
  const work = async () => {
    for (const item of left) await run(item);
  };
  await Promise.all(Array.from({ length: Math.min(MAX_AT_ONCE, items.length) }, work));
}
