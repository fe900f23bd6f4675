// Decides what a process with an empty store does: bootstrap a cluster, join one, or wait.
//
// The problem: a store is empty on the first day, after the list of members has grown, and after a
// disk was lost. Only the first case may bootstrap a cluster, and the process cannot tell which it
// is.
//
// The obvious answer is to bootstrap one when a majority of the list is empty. But four new members
// of a list that grew from one to five are a majority, and the fifth has all the data.
//
// The rule: one member of an existing cluster is enough to join it. That member must be at the
// address that the list has for it, because another cluster may call this process too. To found a
// cluster, every listed member must say that it has no cluster either, and has the same list.
import { type Announcement, isAsListed, type ListedMember } from './announcement.ts';

export type BootstrapDecision =
  | { readonly type: 'bootstrap' }
  | { readonly type: 'join'; readonly through: string }
  | {
      readonly type: 'wait';
      readonly silent: readonly ListedMember[];
      /** The members that would bootstrap the cluster with other ids, or are at another address. */
      readonly disagreeing: readonly ListedMember[];
    };

/** `heard` has the recent announcements, by the id of their sender. */
export function decideBootstrap(
  self: string,
  listed: readonly ListedMember[],
  heard: ReadonlyMap<string, Announcement>,
): BootstrapDecision {
  for (const [through, announcement] of heard) {
    const isOurs = isAsListed(listed, through, announcement);
    if (isOurs && announcement.phase === 'member') return { type: 'join', through };
  }
  const others = listed.filter(({ id }) => id !== self);
  const silent = others.filter(({ id }) => !heard.has(id));
  const disagreeing = others.filter(({ address, id }) => {
    const { address: own, founders } = heard.get(id) ?? {};
    if (founders === undefined) return false;
    if (own !== address) return true;
    return founders.length !== listed.length || listed.some((one) => !founders.includes(one.id));
  });
  if (silent.length + disagreeing.length === 0) return { type: 'bootstrap' };
  return { type: 'wait', silent, disagreeing };
}
