// The proposer of a process that shares its folder: the client, with what a member has besides. A
// call that times out says what it has waited for.

import type { ClusterClient } from '../../client/index.ts';
import type { Proposed, ReadOptions, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { closeSignalOf, outageOf } from '../../host/index.ts';
import type {
  ClusterCommand,
  ClusterProposer,
  ClusterQuery,
} from '../../machines/hosting/core/commands.ts';
import { SelfCallGuard } from '../../machines/hosting/hand-written/self-calls.ts';
import {
  type QueryFeed,
  queryFeedOf,
  type WatchableProposer,
} from '../../machines/live-queries/index.ts';
import type { NodeStatus } from '../../node/index.ts';
import type { Succession } from './succession.ts';

export class SharedProposer implements ClusterProposer, WatchableProposer {
  readonly closeSignal: AbortSignal | undefined;
  readonly queryFeed: QueryFeed | undefined;
  readonly #succession: Succession;
  readonly outage: () => string | undefined;
  readonly #guarded: SelfCallGuard;

  constructor(client: ClusterClient, succession: Succession) {
    // The member takes the calls of custom machines as well, which the client's types cannot say.
    const target = client as unknown as ClusterProposer;
    const explained = {
      propose: (command: ClusterCommand, options?: WaitOptions) =>
        target.propose(command, options).catch(this.#explain),
      read: (query: ClusterQuery, options?: ReadOptions) =>
        target.read(query, options).catch(this.#explain),
      status: () => this.status(),
    };
    this.closeSignal = closeSignalOf(client);
    this.queryFeed = queryFeedOf(client);
    this.outage = () => outageOf(client)?.message;
    this.#succession = succession;
    this.#guarded = new SelfCallGuard(
      explained,
      () => succession.held?.member?.member.handWritten ?? [],
    );
  }

  propose(command: ClusterCommand, options?: WaitOptions): Promise<Proposed<unknown>> {
    return this.#guarded.propose(command, options);
  }

  read(query: ClusterQuery, options?: ReadOptions): Promise<unknown> {
    return this.#guarded.read(query, options);
  }

  /** `Locks` reads from it whether the version of the keys is about to rise. */
  status(): NodeStatus | undefined {
    return this.#succession.held?.member?.member.proposer.status();
  }

  readonly #explain = (error: CoxswainError): never => {
    const obstacle = error.code === 'ERR_TIMEOUT' ? this.#succession.obstacle : undefined;
    if (obstacle === undefined) throw error;
    const { outcome = 'unknown', retryable } = error;
    const details = { outcome, retryable, cause: error };
    // A member that runs gives this code itself, but its answer may lose the race with the timeout.
    const { phase } = this.#succession;
    const isLeaderless = outcome === 'not-applied' && (phase === 'open' || phase === 'prepared');
    const code = isLeaderless ? 'ERR_NO_LEADER' : 'ERR_TIMEOUT';
    throw new CoxswainError(code, `no result in time: ${obstacle}`, details);
  };
}
