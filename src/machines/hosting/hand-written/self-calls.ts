// Refuses a call that a machine makes to its own member and then waits for, as a `RaftNode` does.
// The member would wait for the machine, and keys and locks would stall until the call timed out.
import type { Proposed, ReadOptions, WaitOptions } from '../../../contracts/index.ts';
import { closeSignalOf, outageOf } from '../../../host/index.ts';
import type { NodeStatus } from '../../../node/index.ts';
import { type QueryFeed, queryFeedOf, type WatchableProposer } from '../../live-queries/index.ts';
import type { ClusterCommand, ClusterProposer, ClusterQuery } from '../core/commands.ts';
import type { HandWrittenPart } from './hand-written-part.ts';

type GuardedProposer = ClusterProposer & { status(): NodeStatus | undefined };

export class SelfCallGuard implements GuardedProposer, WatchableProposer {
  readonly closeSignal: AbortSignal | undefined;
  readonly queryFeed: QueryFeed | undefined;
  readonly #proposer: GuardedProposer;
  readonly #machines: () => readonly HandWrittenPart[];

  constructor(proposer: GuardedProposer, machines: () => readonly HandWrittenPart[]) {
    this.closeSignal = closeSignalOf(proposer);
    this.queryFeed = queryFeedOf(proposer);
    this.#proposer = proposer;
    this.#machines = machines;
  }

  /** True if the running code was called by a machine that is written by hand. */
  get isWithinMachine(): boolean {
    return this.#caller() !== undefined;
  }

  propose(command: ClusterCommand, options?: WaitOptions): Promise<Proposed<unknown>> {
    const caller = this.#caller();
    if (caller === undefined) return this.#proposer.propose(command, options);
    return begin(caller, 'propose', options, (limited) => this.#proposer.propose(command, limited));
  }

  read(query: ClusterQuery, options?: ReadOptions): Promise<unknown> {
    const caller = this.#caller();
    const isFree = caller?.calls.within === 'query' && options?.consistency === 'local';
    if (caller === undefined || isFree) return this.#proposer.read(query, options);
    return begin(caller, 'read', options, (limited) => this.#proposer.read(query, limited));
  }

  status(): NodeStatus | undefined {
    return this.#proposer.status();
  }

  outage(): string | undefined {
    return outageOf(this.#proposer)?.message;
  }

  #caller(): HandWrittenPart | undefined {
    return this.#machines().find(({ calls }) => calls.within !== undefined);
  }
}

async function begin<T>(
  { calls, name }: HandWrittenPart,
  what: string,
  options: ReadOptions | undefined,
  call: (options: ReadOptions) => Promise<T>,
): Promise<T> {
  const subject = `${what} by the machine '${name}'`;
  return calls.begin(subject, options?.signal, (signal) => call({ ...options, signal }));
}
