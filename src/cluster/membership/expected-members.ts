// Tells the node which members the cluster waits for while their stores are replaced. The records
// of the members say so, as far as this member has applied the log. They also name former stores.
import type { Member } from '../../contracts/index.ts';
import type { KvMachine } from '../../kv/index.ts';
import { expectedIn, isReplacedStore, withSettled } from '../rules/index.ts';
import { appliedRecords, MemberRecords } from './member-records.ts';
import type { ListedNode } from './reconciler.ts';

export function expectMembers(node: ListedNode, keys: KvMachine, listed: readonly Member[]): void {
  const { absent, clusterId } = node.owner;
  const returning = (isLearner: boolean) =>
    appliedRecords(keys, clusterId()).flatMap(({ id, isJoining, returns }) =>
      isJoining && returns?.isLearner === isLearner ? id : [],
    );
  absent.expected = {
    ids: () => expectedIn(appliedRecords(keys, clusterId()), listed),
    learners: () => returning(true),
    voters: () => returning(false),
    appliedIndex: () => node.status().applied,
    dismiss: async (ids, wait) => {
      const stored = new MemberRecords(node, clusterId());
      const { records, revision } = await stored.read(wait);
      await stored.write(withSettled(records, ids), revision, wait);
    },
  };
}

/** Returns a function that says whether a store has had an id before its present store. */
export function replacedStores(
  { owner }: ListedNode,
  keys: KvMachine,
): (id: string, store: string) => boolean {
  return (id, store) => {
    const bearer = owner.stores().get(id);
    if (bearer === store) return false;
    return isReplacedStore(appliedRecords(keys, owner.clusterId()), { id, store }, bearer);
  };
}
