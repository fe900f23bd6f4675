// Recognises the stores of a cluster that was created again with the same name and members.
import type { StoreIdentity } from '../formats/index.ts';

/** Such a cluster has the same id. But a member has only one first store, whose number is even. */
export function isRecreated(identities: readonly StoreIdentity[]): boolean {
  const firstStores = new Map<string, number>();
  for (const { id: own, incarnation, pins } of identities) {
    for (const [id, store] of [[own, incarnation] as const, ...pins]) {
      if (store === 0 || store % 2 === 1) continue;
      if ((firstStores.get(id) ?? store) !== store) return true;
      firstStores.set(id, store);
    }
  }
  return false;
}
