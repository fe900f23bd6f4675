// Decides how a leader brings the membership closer to its list of members.
//
// - A listed process that is no member is added once it answers. An absent learner would delay the
//   promotion of the others, and every upgrade.
// - Nobody is removed for missing from the list: lists differ while a new one is rolled out.
// - An id that was a member and is not any more was removed on purpose, and is not added again.
// - A lost store is replaced under the same id. An empty store under the id of a member does not
//   prove a loss, because a second process may have been started by mistake. So the old store must
//   have been silent for `replaceAfterMs`, and the other voters must be a live majority. A store
//   that was replaced never displaces another, so two processes cannot replace each other in turn.
// - A member that announces a damaged store is removed under the same conditions, one at a time,
//   and only if the others have a sound state. It then comes back with an empty store.
//
// A replacement is a removal and an addition, and leadership may change between them. The record
// that is written before both tells the next leader that this removal was not meant to last.
//
// A node adds an id, and takes whichever store answers for it. If the address is led to an earlier
// store at that very moment, that store is added. It catches up as a learner, so nothing is lost.
import type { Announcement, ListedMember } from './announcement.ts';

/** What the cluster remembers about an id. It is replicated. */
export interface MemberRecord {
  readonly id: string;
  /** True from the decision to add the last of `stores` until that store takes part. */
  readonly isJoining: boolean;
  /** The incarnations of the stores that were admitted under this id, the latest last. */
  readonly stores: readonly string[];
}

export interface FollowerView {
  readonly id: string;
  readonly match: number;
  readonly silentMs: number;
  /** True when an unknown store answers under its id. */
  readonly stranger: boolean;
  /** The store that belongs to its id, if the leader knows it. */
  readonly incarnation?: string | undefined;
}

/** What a leader knows while no change of the members is under way. */
export interface LeaderView {
  readonly self: string;
  readonly listed: readonly ListedMember[];
  readonly voters: readonly ListedMember[];
  readonly learners: readonly ListedMember[];
  /** The learners that will become voters. */
  readonly joining?: readonly string[];
  readonly followers: readonly FollowerView[];
  readonly records: readonly MemberRecord[];
  /** The recent announcements, by the id of their sender. */
  readonly heard: ReadonlyMap<string, Announcement>;
  readonly replaceAfterMs: number;
  /** A follower counts as live if it was heard within this time. */
  readonly liveMs: number;
  /** Why the others may lack a machine's sound state without this member. */
  readonly stateObstacle?: (id: string) => string | undefined;
}

/** The records are written first. The change is made only if that has succeeded. */
export interface MembersStep {
  /** All records, if they are to be written. */
  readonly records?: readonly MemberRecord[];
  readonly change?: {
    readonly add?: readonly ListedMember[];
    readonly move?: readonly ListedMember[];
    readonly remove?: readonly string[];
  };
}

export interface MembersPlan {
  readonly step: MembersStep | undefined;
  /** The ids whose announcements the next plan needs. */
  readonly ask: readonly string[];
  /** Why processes that answer are not admitted, by id. */
  readonly refusals: ReadonlyMap<string, string>;
  /** The damaged processes that are no members any more, and may join with an empty store. */
  readonly removed: readonly string[];
}

/** What one listed member needs. */
type MemberNeed =
  | { readonly type: 'nothing' | 'answer' | 'move' | 'removed' }
  | { readonly type: 'add' | 'replace'; readonly store: string | undefined }
  | { readonly type: 'refuse'; readonly why: string };

/** The oldest stores of an id are forgotten beyond this number. */
const MAX_STORES = 32;

export function planMembers(view: LeaderView): MembersPlan {
  const needs = view.listed.map((member) => ({ member, need: needOf(view, member) }));
  const ask = needs.filter(
    ({ member, need }) => need.type !== 'nothing' && member.id !== view.self,
  );
  const refusals = new Map<string, string>();
  for (const { member, need } of needs) if ('why' in need) refusals.set(member.id, need.why);
  const removed = needs.flatMap(({ member, need }) => (need.type === 'removed' ? member.id : []));
  return { step: stepOf(view, needs), ask: ask.map(({ member }) => member.id), refusals, removed };
}

function stepOf(
  view: LeaderView,
  needs: readonly { readonly member: ListedMember; readonly need: MemberNeed }[],
): MembersStep | undefined {
  const confirmed = confirmMembers(view);
  if (confirmed !== undefined) return { records: confirmed };
  const needing = (type: MemberNeed['type']) => needs.filter(({ need }) => need.type === type);
  // New members learn the addresses of the others from the membership, so those come first.
  const move = needing('move').map(({ member }) => member);
  if (move.length > 0) return { change: { move } };
  const added = needing('add');
  const admitted = added.length > 0 ? added : needing('replace').slice(0, 1);
  if (admitted.length === 0) return undefined;
  let { records } = view;
  for (const { member, need } of admitted) {
    // The store that has joined may be another one than that which had announced itself.
    const lost = view.followers.find(({ id }) => id === member.id)?.incarnation;
    if (need.type === 'replace') records = withJoining(records, member.id, lost);
    if ('store' in need) records = withJoining(records, member.id, need.store);
  }
  const members = admitted.map(({ member }) => member);
  const change = added.length > 0 ? { add: members } : { remove: members.map(({ id }) => id) };
  return { records, change };
}

function needOf(view: LeaderView, { address, id }: ListedMember): MemberNeed {
  const present = [...view.voters, ...view.learners].find((member) => member.id === id);
  if (id === view.self) return { type: present?.address === address ? 'nothing' : 'move' };
  const follower = present && view.followers.find((one) => one.id === id);
  const isLost = follower?.stranger === true;
  const announced = view.heard.get(id);
  if (announced?.isDamaged && announced.address === address) return needOfDamaged(view, id);
  if (present?.address === address && !isLost) return { type: 'nothing' };
  if (announced?.store === undefined) return { type: 'answer' };
  if (announced.address !== address) {
    const lists = `${id} is at ${announced.address} in its own list, and at ${address} in this one`;
    return refuse(`${lists}. Give every member the same list, and each process its own id`);
  }
  if (present !== undefined && !isLost) return { type: 'move' };
  const { isJoiner, store } = announced;
  const record = view.records.find((one) => one.id === id);
  if (present === undefined && record?.isJoining === false) return removedOnPurpose(id);
  if (!isJoiner || record?.stores.slice(0, -1).includes(store) === true) {
    const advice = `Stop that process. If it is the only ${id}, start it on an empty directory`;
    return refuse(`${id} answers with a store that this cluster does not use. ${advice}`);
  }
  if (follower === undefined) return { type: 'add', store };
  return mayReplace(view, follower) ? { type: 'replace', store } : { type: 'answer' };
}

function needOfDamaged(view: LeaderView, id: string): MemberNeed {
  const { followers, heard, joining = [], learners, listed, records, voters } = view;
  const isMember = (other: string) => [...voters, ...learners].some((one) => one.id === other);
  const recordOf = (other: string) => records.find((one) => one.id === other);
  if (!isMember(id)) {
    return recordOf(id)?.isJoining === false ? removedOnPurpose(id) : { type: 'removed' };
  }
  const follower = followers.find((one) => one.id === id);
  if (follower === undefined || !mayReplace(view, follower)) return { type: 'answer' };
  // A damaged member that has not been removed yet waits for its own turn.
  const earlier = listed.find(({ id: other }) => {
    const isWaiting = isMember(other) && heard.get(other)?.isDamaged === true;
    return !isWaiting && (recordOf(other)?.isJoining === true || joining.includes(other));
  });
  const obstacle = earlier
    ? `${earlier.id} has to join the cluster first. Start it if it is down`
    : view.stateObstacle?.(id);
  if (obstacle === undefined) return { type: 'replace', store: undefined };
  return refuse(`The damaged data directory of ${id} is not replaced yet, because ${obstacle}`);
}

function removedOnPurpose(id: string): MemberNeed {
  return refuse(`${id} was removed from the cluster. Add it with changeMembers, or stop it`);
}

function refuse(why: string): MemberNeed {
  return { type: 'refuse', why };
}

function mayReplace(view: LeaderView, lost: FollowerView): boolean {
  const { followers, liveMs, replaceAfterMs, self, voters } = view;
  const isLive = ({ id }: ListedMember) =>
    id === self || followers.some((one) => one.id === id && !one.stranger && one.silentMs < liveMs);
  return lost.silentMs >= replaceAfterMs && voters.filter(isLive).length * 2 > voters.length;
}

function withJoining(
  records: readonly MemberRecord[],
  id: string,
  store: string | undefined,
): readonly MemberRecord[] {
  const earlier = records.find((one) => one.id === id)?.stores.filter((one) => one !== store) ?? [];
  const stores = [...earlier, ...(store === undefined ? [] : [store])].slice(-MAX_STORES);
  return [...records.filter((one) => one.id !== id), { id, isJoining: true, stores }];
}

/** Records the members that take part. Undefined if the records have all of them. */
function confirmMembers(view: LeaderView): readonly MemberRecord[] | undefined {
  const { followers, records, self } = view;
  const members = [...view.voters, ...view.learners];
  // A leader goes on sending to an id that it has removed, and any store may answer for it.
  const takesPart = (id: string) =>
    members.some((member) => member.id === id) &&
    (id === self || followers.some((one) => one.id === id && one.match > 0 && !one.stranger));
  const joined = records.filter(({ id, isJoining }) => isJoining && takesPart(id));
  // A member that is alone cannot be removed, so a cluster of one needs no record.
  const unknown =
    members.length === 1 ? [] : members.filter(({ id }) => !records.some((one) => one.id === id));
  if (joined.length + unknown.length === 0) return undefined;
  return [
    ...records.map((one) => (joined.includes(one) ? { ...one, isJoining: false } : one)),
    ...unknown.map(({ id }) => ({ id, isJoining: false, stores: [] })),
  ];
}
