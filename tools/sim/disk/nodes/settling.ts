// A proposer for a careful client: it asks what became of each command of its session, so what it
// reports as unknown cannot be known.
import type { Session } from '../../../../src/contracts/index.ts';
import { CoxswainError } from '../../../../src/errors.ts';
import type { KvCommand, KvProposer, KvResult } from '../../../../src/kv/index.ts';

export type KvSession = Session<KvCommand, KvResult>;

export function settling(node: KvProposer, session: KvSession): KvProposer {
  return {
    read: (query, options) => node.read(query, options),
    async propose(command, options) {
      try {
        return await session.propose(command, options);
      } catch (error) {
        const isUnknown = error instanceof CoxswainError && error.outcome === 'unknown';
        if (!isUnknown || error.sequence === undefined) throw error;
        const found = await session.outcome(error.sequence, options);
        if (!found.applied) {
          throw new CoxswainError(error.code, error.message, { outcome: 'not-applied' });
        }
        if (found.result === undefined) throw error;
        return { result: found.result, index: found.index, term: 0 };
      }
    },
  };
}
