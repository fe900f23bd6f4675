// A proposer for a request that takes many steps, such as the deletion of a namespace. Each step
// passes the checks of the gateway, with the rights that the token has at that moment.
import type { WaitOptions } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import type { KvAnswer, KvProposer, KvQuery } from '../kv/index.ts';
import { type ApiExchange, principalOf } from './exchange.ts';
import { KeyReader } from './key-reader.ts';

/** Pages are short, because the member itself works on them between two turns. */
const PAGE_BYTES = 64 * 1024;

/** The steps end when the client hangs up. */
export function proposerOf({ ended, parts, request, reservation }: ApiExchange): KvProposer {
  let hasEnded = false;
  void ended.then(() => {
    hasEnded = true;
  });
  const principal = () => {
    if (!hasEnded) return principalOf(parts, request);
    throw new CoxswainError('ERR_ABORTED', 'the client has hung up', { outcome: 'not-applied' });
  };
  return {
    propose: async (command, wait: WaitOptions = {}) =>
      parts.gateway.propose(principal(), command, wait) as ReturnType<KvProposer['propose']>,
    async read(query: KvQuery): Promise<KvAnswer> {
      const reader = new KeyReader(parts.gateway, principal(), reservation, PAGE_BYTES);
      return reader.read(query).finally(() => reader.release());
    },
  };
}
