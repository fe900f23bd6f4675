// Tells whether a site has had a version, even if it no longer has it.
import { covers, includes, type Vector } from './vector.ts';
import type { Version } from './version.ts';

/**
 * `vector` is what the site knows. A site that knows a version but does not have it has had another
 * one instead, or a deletion.
 *
 * A version is known as soon as its own write is. One that was settled also stands for writes of
 * other sites, so all of them must be known.
 *
 * @internal
 */
export function knows(vector: Vector, { settled, stamp }: Version): boolean {
  return settled === true ? includes(vector, stamp.ctx) : covers(vector, stamp.dot);
}
