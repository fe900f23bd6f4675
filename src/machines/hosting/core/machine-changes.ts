// Tells live queries which of the host's machines may have changed on this member. Writes of keys
// and commands of other machines do not concern them.
import type { Cancel, Clock, Proposer } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { type QueryFeed, SharedQueries } from '../../live-queries/index.ts';
import type { CustomCall } from './commands.ts';

export class MachineChanges {
  /** By machine. Each has one feed, and so at most one subscriber. */
  readonly #subscribers = new Map<string, () => void>();

  /** A read that is made after this call must see the change, or wait for it. */
  readonly report = (machine: string): void => {
    if (this.#subscribers.size > 0) this.#subscribers.get(machine)?.();
  };

  reportAll(): void {
    for (const changed of this.#subscribers.values()) changed();
  }

  /** Creates the feed for queries of the type `CustomCall`. Call it once. */
  feed(
    machines: Iterable<string>,
    reader: Pick<Proposer<never, unknown, never, unknown>, 'read'>,
    clock: Clock,
  ): QueryFeed {
    const feeds = new Map<string, QueryFeed>();
    for (const machine of machines) {
      const subscribe = (changed: () => void): Cancel => {
        this.#subscribers.set(machine, changed);
        return () => void this.#subscribers.delete(machine);
      };
      const changes = { clock, subscribe, consistency: () => 'local' as const };
      feeds.set(machine, new SharedQueries(reader as never, changes));
    }
    const open: QueryFeed['open'] = (query) => {
      const { machine } = query as CustomCall;
      const feed = feeds.get(machine);
      if (feed !== undefined) return feed.open(query);
      const message = `the option machines of this member has no machine '${machine}' to watch`;
      const details = { outcome: 'not-applied', retryable: true } as const;
      throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message, details);
    };
    return { clock, open };
  }
}
