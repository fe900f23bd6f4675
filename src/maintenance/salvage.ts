// Presents the sound parts of one or more damaged data directories as one sound storage, which can
// only be read. `salvage-plan.ts` decides which parts.
import type { MemberId, Storage } from '../contracts/index.ts';
import { closeAll } from '../disk/index.ts';
import { CoxswainError, isDamage } from '../errors.ts';
import { encodeIdentity } from '../formats/index.ts';
import { joinedStorage } from './joined-storage.ts';
import { checkOneCluster, isUnused, type MemberRemains, readRemains } from './remains.ts';
import { planSalvage, type SalvageChoice, type SalvagePlan } from './salvage-plan.ts';
import type { OpenStorage } from './stored-member.ts';

/** The entries from index `first` to index `last`, both included. */
export interface EntryRange {
  readonly first: number;
  readonly last: number;
}

/** What was done about damage. */
export interface Salvage {
  /** The damage that was found. */
  readonly problems: readonly string[];
  /** Whose snapshot was used. Undefined if the log is complete from entry 1. */
  readonly snapshot: { readonly of: MemberId; readonly index: number } | undefined;
  /** Whose entries follow the snapshot, in order. */
  readonly entries: readonly (EntryRange & { readonly of: MemberId })[];
  /** The entries that `untilDamage` has dropped. Clients may have been told that they succeeded. */
  readonly dropped: EntryRange | undefined;
}

type JoinPlan = SalvagePlan<MemberRemains>;

/** Closing the storage closes all sources. Rejects with ERR_STORE_CORRUPT or ERR_WRONG_CLUSTER. */
export async function openSalvaged(
  opens: readonly OpenStorage[],
  untilDamage: boolean,
): Promise<{ readonly storage: Storage; readonly salvage: Salvage }> {
  const opened: Storage[] = [];
  try {
    for (const open of opens) opened.push(await open().catch(unreadableStorage));
    const all: MemberRemains[] = [];
    for (const storage of opened) all.push(await readRemains(storage));
    const sources = all.every(isUnused) ? all : all.filter((source) => !isUnused(source));
    checkOneCluster(sources);
    const choice = planSalvage(sources);
    const { missing, newest, plan } = choice;
    if (plan === undefined || (missing !== undefined && !untilDamage))
      throw refusal(choice, sources);
    const { last, snapshotOf, steps } = plan;
    const salvage = {
      problems: problemsOf(all, choice),
      snapshot: snapshotOf?.snapshot && {
        of: nameOf(snapshotOf),
        index: snapshotOf.snapshot.index,
      },
      entries: steps.map(({ from, source, until }) => {
        return { of: nameOf(source), first: from, last: until - 1 };
      }),
      dropped: missing === undefined ? undefined : { first: last.index + 1, last: newest.index },
    };
    return { storage: { ...storageOf(plan, sources), close: () => closeAll(opened) }, salvage };
  } catch (error) {
    await closeAll(opened).catch(() => undefined);
    throw error;
  }
}

function storageOf(
  { last, snapshotOf, steps }: JoinPlan,
  sources: readonly MemberRemains[],
): Storage {
  const { openNew, snapshots } = (snapshotOf ?? (sources[0] as MemberRemains)).storage;
  const owners = [steps.at(-1)?.source, snapshotOf, ...sources];
  const identity = owners.find((source) => source?.identity !== undefined)?.identity;
  const repairFrom = snapshotOf?.identity?.repairFrom ?? 0;
  const term = Math.max(...sources.map((source) => source.term));
  const commit = Math.min(last.index, Math.max(...sources.map((source) => source.commit)));
  const joined = joinedStorage({
    snapshots,
    snapshot: snapshotOf?.snapshot,
    last: last.index,
    read: async (from, until, maxBytes) => {
      const step = steps.find((each) => from < each.until);
      return (await step?.piece.read(from, Math.min(until, step.until), maxBytes)) ?? [];
    },
    meta: identity && encodeIdentity({ ...identity, repairFrom }),
    hardState: { term, commit },
  });
  return { ...joined, ...(openNew && { openNew }) };
}

/** Stands in for a source that is too damaged to open. Throws any other error. */
function unreadableStorage(error: unknown): Storage {
  if (!isDamage(error)) throw error;
  const fail = () => Promise.reject(error);
  const close = async () => undefined;
  const read = () => ({ [Symbol.asyncIterator]: () => ({ next: fail }) });
  const supports = { durable: true, repair: false };
  return {
    log: { supports, load: fail, write: fail, read: fail, close },
    snapshots: { latest: fail, read, save: fail, receive: fail, prune: fail, close },
    close,
  };
}

function problemsOf(
  sources: readonly MemberRemains[],
  { missing }: Pick<SalvageChoice<MemberRemains>, 'missing'>,
): readonly string[] {
  return sources.flatMap((source) => {
    if (source.lostEnd !== 'unknown' || missing === undefined) return source.problems;
    const doubt = `nothing shows where the log of ${nameOf(source)} ended`;
    return [...source.problems, `${doubt}, so it may have had any number of later entries`];
  });
}

function refusal(
  { missing, newest, plan }: SalvageChoice<MemberRemains>,
  sources: readonly MemberRemains[],
): CoxswainError {
  const kept = plan?.last.index;
  const otherwise =
    kept === undefined
      ? 'Nothing can be recovered without one of these'
      : `Or pass --until-damage (untilDamage: true), which keeps everything up to entry ${kept}, ` +
        `and drops entries ${kept + 1} to ${newest.index}`;
  const sentences = [
    `the store is damaged: none of the given sources has entry ${missing}`,
    ...problemsOf(sources, { missing }),
    `What is sound: ${sources.map(describeSource).join('; ')}`,
    'Add the data directories of other members, or a backup',
    otherwise,
  ];
  return new CoxswainError('ERR_STORE_CORRUPT', sentences.join('. '));
}

const MAX_NAMED_PIECES = 10;

function describeSource(source: MemberRemains): string {
  const { pieces, snapshot } = source;
  const ranges = pieces
    .filter(({ base, last }) => last.index > base.index)
    .map(({ base, last }) => `entries ${base.index + 1} to ${last.index}`);
  const parts = [
    ...(snapshot === undefined ? [] : [`a snapshot of entry ${snapshot.index}`]),
    ...ranges.slice(0, MAX_NAMED_PIECES),
    ...(ranges.length > MAX_NAMED_PIECES ? ['more'] : []),
  ];
  return `${nameOf(source)} has ${parts.join(', ') || 'nothing'}`;
}

function nameOf({ identity }: MemberRemains): MemberId {
  return identity?.id ?? 'an unknown member';
}
