// Decides which cluster may fill an empty store.
//
// The problem: an empty process of staging gets an address that a member of production had. The
// production leader keeps calling that address. Both clusters have the same name, secret and ids,
// and the empty store has no cluster instance ID by which it could tell them apart.
//
// The rule: the process believes its own list. It listens to a member that announces the address
// which the list has for it, and to any member with the same cluster instance ID as such a member.
// The second case is a leader that is not on the list.
import type { MemberId } from '../../contracts/index.ts';
import { type Announcement, isAsListed, type ListedMember } from '../rules/index.ts';

const MAX_OUTSIDERS = 256;

export class JoinGate {
  readonly #listed: readonly ListedMember[];
  /** The cluster instance ID that a listed member has announced. */
  #instanceId: string | undefined;
  /** The addresses that the refused members have announced, by id. */
  readonly #outsiders = new Map<MemberId, string>();

  constructor(listed: readonly ListedMember[]) {
    this.#listed = listed;
  }

  /** True while a member is refused. A listed member may still show that it is in our cluster. */
  get hasDoubts(): boolean {
    return this.#outsiders.size > 0;
  }

  /** Says which member is refused, if any. */
  get refusal(): string | undefined {
    const [id, address] = [...this.#outsiders][0] ?? [];
    return id && describeOutsider(id, address as string);
  }

  /** Notes an announcement. Returns true if its sender belongs to the cluster of the list. */
  admits(from: MemberId, announcement: Announcement): boolean {
    const { address, birth, phase } = announcement;
    const isListed = isAsListed(this.#listed, from, announcement);
    if (isListed) this.#instanceId = birth ?? this.#instanceId;
    // A member that has not caught up yet announces no ID, so only its address can be wrong.
    const isOurs =
      birth === undefined
        ? !this.#listed.some(({ id }) => id === from)
        : birth === this.#instanceId;
    const isAdmitted = isListed || isOurs || phase === 'empty';
    if (isAdmitted) this.#outsiders.delete(from);
    else if (this.#outsiders.size < MAX_OUTSIDERS) this.#outsiders.set(from, address);
    return isAdmitted;
  }
}

export function describeOutsider(id: MemberId, address: string): string {
  return (
    `${id} at ${address} has called, but this member's list does not have ${id} at that address. ` +
    'The caller may belong to another cluster, so this member does not join it. If the caller is ' +
    'the right cluster, correct the list'
  );
}
