// Creates a combined machine, and makes each of its parts look like a machine of its own.

import type { Proposer } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { checkArgument, TEXT, withMethods } from '../../lib/check-arguments.ts';
import type { ReportingProposer } from '../abilities/index.ts';
import { CombinedMachine } from './combined-machine.ts';
import type { Parts, PartVersions } from './parts.ts';

/**
 * Combines state machines, so that one cluster runs all of them. Pass the result to `RaftNode.open`
 * as `stateMachine`, and use each part through `partOf`.
 *
 * `versions` lists which version each part has. Begin with one row, such as `[{ kv: 17, orders: 1
 * }]`. When a release brings a new version of a part, or another part, add a row and keep those
 * before it: entries of the log are applied again with the versions that they had.
 *
 * Throws ERR_INVALID_OPTION for rows that do not fit the parts, for a last row that has a
 * `KvMachine` below version 17, and for a part with `lastApplied`.
 *
 * ```ts
 * import { combineMachines, createMemoryCluster, partOf } from 'coxswain';
 * import { KvClient, KvMachine } from 'coxswain/kv';
 *
 * const cluster = await createMemoryCluster({
 *   stateMachine: async () => {
 *     const parts = { config: await KvMachine.create(), jobs: await KvMachine.create() };
 *     return combineMachines(parts, [{ config: 17, jobs: 17 }]);
 *   },
 * });
 * const proposer = partOf(await cluster.leader(), 'config');
 * await new KvClient({ proposer, namespace: 'flags' }).set('beta', true);
 * await cluster.close();
 * ```
 *
 * @category Building blocks
 */
export function combineMachines<P extends Parts>(
  parts: P,
  versions: readonly PartVersions<P>[],
): CombinedMachine<P> {
  checkArgument('combineMachines: parts', parts, PARTS);
  return new CombinedMachine(parts, versions);
}

const MACHINE = withMethods('apply', 'snapshot', 'restore');
const PARTS = {
  accepted: 'an object whose values are state machines',
  accepts: (value: unknown) => {
    return (
      typeof value === 'object' && value !== null && Object.values(value).every(MACHINE.accepts)
    );
  },
};

/**
 * The names of the parts behind a proposer.
 *
 * @category Combined machines
 */
export type PartNames<N> = N extends { propose(command: infer C, ...more: never): unknown }
  ? (C & { readonly part: string })['part']
  : never;

/**
 * A proposer for one part: commands and queries as the part itself takes them.
 *
 * @category Combined machines
 */
export type PartProposer<N, K> =
  N extends Proposer<infer C, infer R, infer Q, infer A>
    ? Proposer<
        Extract<C, { readonly part: K }> extends { readonly command: infer Own } ? Own : never,
        Extract<R, { readonly part: K }> extends { readonly result: infer Own } ? Own : never,
        Extract<Q, { readonly part: K }> extends { readonly query: infer Own } ? Own : never,
        Extract<A, { readonly part: K }> extends { readonly answer: infer Own } ? Own : never
      > &
        Pick<N, Extract<keyof N, 'status' | 'whileLeader'>>
    : never;

/**
 * A session for one part: commands as the part itself takes them.
 *
 * @category Combined machines
 */
export type PartSession<S, K> =
  S extends Pick<Proposer<infer C, infer R>, 'propose'>
    ? Pick<
        Proposer<
          Extract<C, { readonly part: K }> extends { readonly command: infer Own } ? Own : never,
          Extract<R, { readonly part: K }> extends { readonly result: infer Own } ? Own : never
        >,
        'propose'
      >
    : never;

/**
 * A part of a combined machine, as a proposer of its own. `partOf(node, 'kv')` is what `KvClient`,
 * `Locks` and `SyncEngine` take.
 *
 * `propose` rejects with ERR_VERSION_UNSUPPORTED while some member still runs code without this
 * part.
 *
 * @category Building blocks
 */
export function partOf<N extends Proposer<never, unknown, never, unknown>, K extends PartNames<N>>(
  node: N,
  part: K,
): PartProposer<N, K>;
/** The same for a session, which applies each command exactly once, and answers no queries. */
export function partOf<S extends Pick<Proposer<never, unknown>, 'propose'>, K extends PartNames<S>>(
  session: S,
  part: K,
): PartSession<S, K>;
export function partOf(node: object, part: string): object {
  checkArgument('partOf: node', node, withMethods('propose'));
  checkArgument('partOf: part', part, TEXT);
  const proposer = node as unknown as Proposer<unknown, unknown, unknown, unknown>;
  const own: Partial<typeof proposer> = {
    propose: async (command, options) => {
      const { index, result: outcome, term } = await proposer.propose({ part, command }, options);
      const { isMissing, result } = outcome as { result: unknown; isMissing?: boolean };
      if (isMissing !== true) return { index, term, result };
      const message =
        `the part '${part}' is not active: each member needs a build that has it, and versions ` +
        'needs a row that names it';
      const details = { outcome: 'not-applied', retryable: true, index } as const;
      throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message, details);
    },
  };
  if (typeof proposer.read === 'function') {
    own.read = async (query, options) => {
      return ((await proposer.read({ part, query }, options)) as { answer: unknown }).answer;
    };
  }
  // A `SyncEngine` uses these as well, and so do the calls of a defined machine.
  for (const name of ['metrics', 'status', 'whileLeader'] as const) {
    const method: unknown = Reflect.get(node, name);
    if (typeof method === 'function') Reflect.set(own, name, method.bind(node));
  }
  const { stateChanges }: Partial<ReportingProposer> = node;
  return stateChanges === undefined ? own : Object.assign(own, { stateChanges });
}
