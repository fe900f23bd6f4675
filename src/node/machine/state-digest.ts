// The digest that members compare. It covers the state machine and the library's part of the state.
import { createHash } from 'node:crypto';
import { DIGEST_BYTES } from '../../formats/index.ts';
import { type Sessions, sequenceOfKey } from '../../raft/index.ts';
import type { AppliedAt } from './applied-point.ts';

/**
 * Members with equal states after the same entry get the same digest. The results that sessions
 * keep are left out, because a member whose state machine has kept its state over a restart lacks
 * some.
 */
export function stateDigest(machine: string, at: AppliedAt, { open }: Sessions): string {
  const { features, index, machineVersion, members, term, timeMs, wallMs } = at;
  const hash = createHash('sha256');
  const add = (...numbers: readonly number[]) => hash.update(`${numbers.join()};`);
  add(index, term, timeMs, machineVersion, members?.index ?? 0, machine.length);
  // Builds without features 2 must get the same digest.
  if (features > 1) add(features, wallMs);
  hash.update(machine);
  hash.update(members?.body ?? '');
  for (const [id, { floor, idleMs, kept, lastTimeMs }] of open) {
    add(id, idleMs, lastTimeMs, floor, kept.size);
    for (const [key, each] of kept) {
      add(sequenceOfKey(key, floor), each.index, each.term, each.checksum);
    }
  }
  return hash.digest('hex').slice(0, 2 * DIGEST_BYTES);
}
