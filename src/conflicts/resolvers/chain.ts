import { checkResolver } from '../check-resolver.ts';
import type { Conflict } from '../conflict.ts';
import { decide, isPromiseLike } from '../decide.ts';
import { isFields } from '../json.ts';
import {
  type ConflictResolver,
  type DeterministicResolver,
  NO_BASE,
  type Resolution,
} from '../resolver.ts';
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
      answer.type === 'passed'
        ? askFrom(at + 1, conflict, answer)
        : explained(answer, passed, conflict);
    return isPromiseLike(answer) ? answer.then(next) : next(answer);
  };
  return {
    name: `chain(${links.map(({ name }) => name).join(', ')})`,
    signature: `chain(${links.map(signatureOf).join(', ')})`,
    deterministic: links.every(({ deterministic }) => deterministic),
    resolve: (conflict) => askFrom(0, conflict, { type: 'passed', reason: 'no-resolver' }),
  } as ConflictResolver<V>;
}

/** If objects or lists are not merged for lack of an ancestor, the decision keeps that reason. */
function explained<V>(
  answer: Resolution<V>,
  passed: Resolution<V>,
  { source, target }: Conflict<V>,
): Resolution<V> {
  const isSide = answer.type === 'source' || answer.type === 'target';
  const lacksBase = passed.type === 'passed' && passed.reason === NO_BASE;
  const haveParts = [source, target].every(
    ({ content }) => isFields(content) || Array.isArray(content),
  );
  return isSide && lacksBase && haveParts ? Object.assign({ reason: NO_BASE }, answer) : answer;
}
