// `outboxOf` is a function, because a further method would break the test doubles of `Cluster`. A
// subtype would not help: unlike `Cluster<M>`, it is not assignable to `Cluster<OwnMachines>`.
import { checkArgument, oneOf, withMethods } from '../../lib/check-arguments.ts';
import {
  type OutboxMessages,
  type OutboxProposer,
  outboxMessagesOf,
} from '../../machines/index.ts';
import type { Cluster } from '../cluster.ts';
import type { OwnMachines } from '../options/options.ts';

/**
 * Cancels or retries the messages in the outbox of a machine, by their IDs:
 * `await outboxOf(cluster, 'shop').cancel(id)`. Throws ERR_INVALID_OPTION.
 */
export function outboxOf<M extends OwnMachines>(
  cluster: Cluster<M>,
  machine: keyof M & string,
): OutboxMessages {
  checkArgument('outboxOf: cluster', cluster, withMethods('deadMessages'));
  checkArgument('outboxOf: machine', machine, oneOf(...Object.keys(cluster.machines)));
  // This refuses a machine that is written by hand.
  cluster.deadMessages(machine);
  const propose: OutboxProposer['propose'] = (call, options) =>
    cluster.proposer.propose({ type: 'machine', machine, call } as never, options) as never;
  return outboxMessagesOf({ propose });
}
