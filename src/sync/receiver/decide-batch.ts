// Decides about a batch of versions. Most of them are simply new: these are decided in one go, from
// the machine in this process, without a promise for each. The others are decided at the same time,
// because their resolvers may be slow.
import type { Write } from '../../kv/index.ts';
import { checkVersion, type Vector, type Version } from '../../versions/index.ts';
import type { RecordedConflict } from './conflict-store.ts';
import type { OwnKeys } from './own-keys.ts';
import { type Verdict, type VersionDecider, writeOfReceived } from './version-decider.ts';
import type { Reception } from './version-planner.ts';

/** How many versions are compared, and how many resolvers asked, at the same time. */
const MAX_AT_ONCE = 100;

export interface Batch {
  /** In the order of the versions. Each key occurs once. */
  readonly writes: readonly Write[];
  readonly receptions: readonly Reception[];
  readonly records: readonly RecordedConflict[];
  readonly open: readonly string[];
}

/** A version that takes more than a look at its key. */
interface Harder {
  readonly version: Version;
  /** Its place among the versions. */
  readonly at: number;
  /** The number of simple writes before it. */
  readonly place: number;
}

const TAKEN: Reception = { type: 'taken' };
const KNOWN: Reception = { type: 'known' };

/** Without `own`, every version is read through the proposer of `decider`. */
export async function decideBatch<V>(
  versions: readonly Version[],
  known: Vector,
  decider: VersionDecider<V>,
  own: OwnKeys | undefined,
): Promise<Batch> {
  const receptions: Reception[] = [];
  const writes: Write[] = [];
  const harder: Harder[] = [];
  const hasConflicts = own?.hasConflict('') === true;
  for (const version of versions) {
    const { key } = version;
    const isFree = own !== undefined && !(hasConflicts && own.hasConflictAbout(key));
    const local = isFree ? own.latest(key) : undefined;
    const decided = isFree ? decider.decideAtOnce(local, version, known) : undefined;
    if (decided === undefined) {
      harder.push({ version, at: receptions.length, place: writes.length });
    } else if (decided === 'source') writes.push(writeOfReceived(version, local, 'source'));
    receptions.push(decided === 'source' ? TAKEN : KNOWN);
  }
  if (harder.length === 0) return { writes, receptions, records: [], open: [] };
  const verdicts = await mapTogether(harder, async ({ at, version }) => {
    const verdict = await decider.decide(checkVersion(version), known);
    receptions[at] = verdict.reception;
    return verdict;
  });
  const all = harder.flatMap(({ place }, at) => {
    const simple = writes.slice(harder[at - 1]?.place ?? 0, place);
    return [...simple, ...writesOf(verdicts[at])];
  });
  const rest = writes.slice(harder.at(-1)?.place);
  return {
    writes: withoutClashes([...all, ...rest]),
    receptions,
    records: verdicts.flatMap(({ recorded }) => recorded ?? []),
    open: verdicts.flatMap(({ open }) => open),
  };
}

/** Each decision has its own author, reason and labels, so they are part of its writes. */
function writesOf(verdict: Verdict | undefined): readonly Write[] {
  const { recorded, writes = [] } = verdict ?? {};
  if (recorded === undefined) return writes;
  return [...writes, recorded.write].map((write) => ({ ...write, ...recorded.origin }));
}

/**
 * A decision to keep both sides writes a copy to another key, which may be written as well. Then a
 * received version goes before a copy, and a later copy before an earlier one. What is left out is
 * still in the record of its conflict.
 */
function withoutClashes(writes: readonly Write[]): readonly Write[] {
  const nameOf = ({ key, namespace }: Write) => `${namespace}/${key}`;
  const received = new Set(writes.filter(isReceived).map(nameOf));
  const last = new Map(writes.map((write) => [nameOf(write), write]));
  return writes.filter((write) => {
    const name = nameOf(write);
    return isReceived(write) || (!received.has(name) && last.get(name) === write);
  });
}

function isReceived({ received }: Write): boolean {
  return received !== undefined;
}

/** Like `Promise.all(items.map(run))`, but with a limit. */
export async function mapTogether<T, R>(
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
