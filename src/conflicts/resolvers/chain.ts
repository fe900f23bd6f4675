import { checkResolver } from '../check-resolver.ts';
import type { Conflict } from '../conflict.ts';
import { decide, isPromiseLike } from '../decide.ts';
import type { ConflictResolver, DeterministicResolver, Resolution } from '../resolver.ts';
import { signatureOf } from '../signature.ts';

/** Asks the resolvers in order until one of them decides, that is, does not answer `passed`. */
export function chain<V>(...links: readonly DeterministicResolver<V>[]): DeterministicResolver<V>;
export function chain<V>(...links: readonly ConflictResolver<V>[]): ConflictResolver<V>;
export function chain<V>(...links: readonly ConflictResolver<V>[]): ConflictResolver<V> {
  for (const [at, link] of links.entries()) checkResolver(`chain: resolver ${at + 1}`, link);
  const askFrom = (
    at: number,
    conflict: Conflict<V>,
    passed: Resolution<V>,
  ): Resolution<V> | PromiseLike<Resolution<V>> => {
    const link = links[at];
    if (link === undefined) return passed;
    const answer = decide(link, conflict);
    const next = (answer: Resolution<V>): Resolution<V> | PromiseLike<Resolution<V>> =>
      answer.type === 'passed' ? askFrom(at + 1, conflict, answer) : answer;
    return isPromiseLike(answer) ? answer.then(next) : next(answer);
  };
  return {
    name: `chain(${links.map(({ name }) => name).join(', ')})`,
    signature: `chain(${links.map(signatureOf).join(', ')})`,
    deterministic: links.every(({ deterministic }) => deterministic),
    resolve: (conflict) => askFrom(0, conflict, { type: 'passed', reason: 'no-resolver' }),
  } as ConflictResolver<V>;
}
