import { checkArgument, checkOptions, FUNCTION } from '../../lib/check-arguments.ts';
import { checkResolver, RESOLVER } from '../check-resolver.ts';
import type { Conflict } from '../conflict.ts';
import { decide } from '../decide.ts';
import type { ConflictResolver, DeterministicResolver } from '../resolver.ts';
import { signatureOf } from '../signature.ts';

/** A rule of `route`: the conflicts that match, and the resolver for them. */
export interface Route<V, R extends ConflictResolver<V> = ConflictResolver<V>> {
  /** Must depend on the conflict only: on its key, its type and its versions. */
  readonly match: (conflict: Conflict<V>) => boolean;
  readonly use: R;
}

/** Asks the resolver of the first route that matches the conflict, and `otherwise` if none does. */
export function route<V>(
  routes: readonly Route<V, DeterministicResolver<V>>[],
  otherwise: DeterministicResolver<V>,
): DeterministicResolver<V>;
export function route<V>(
  routes: readonly Route<V>[],
  otherwise: ConflictResolver<V>,
): ConflictResolver<V>;
export function route<V>(
  routes: readonly Route<V>[],
  otherwise: ConflictResolver<V>,
): ConflictResolver<V> {
  checkArgument('route: routes', routes, { accepted: 'a list', accepts: Array.isArray });
  for (const [at, each] of routes.entries()) {
    const name = `route: routes[${at}]`;
    checkOptions(name, each, { match: FUNCTION, use: RESOLVER });
    checkArgument(`${name}.match`, each.match, FUNCTION);
    checkResolver(`${name}.use`, each.use);
  }
  checkResolver('route: otherwise', otherwise);
  const all = [...routes.map(({ use }) => use), otherwise];
  return {
    name: `route(${all.map(({ name }) => name).join(', ')})`,
    signature: `route(${all.map(signatureOf).join(', ')})`,
    deterministic: all.every(({ deterministic }) => deterministic),
    resolve: (conflict: Conflict<V>) =>
      decide(routes.find(({ match }) => match(conflict))?.use ?? otherwise, conflict),
  } as ConflictResolver<V>;
}
