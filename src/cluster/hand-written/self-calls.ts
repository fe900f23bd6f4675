// Refuses a call that a machine makes to its own member and then waits for, as a `RaftNode` does.
// The member would wait for the machine, and keys and locks would stall until the call timed out.
import type { Proposed, ReadOptions, WaitOptions } from '../../contracts/index.ts';
import type { NodeStatus } from '../../node/index.ts';
import type { ClusterCommand, ClusterProposer, ClusterQuery } from '../machines/commands.ts';
import type { HandWrittenMachine } from './hand-written-machine.ts';

type GuardedProposer = ClusterProposer & { status(): NodeStatus | undefined };

export class SelfCallGuard implements GuardedProposer {
  readonly #proposer: GuardedProposer;
  readonly #machines: () => readonly HandWrittenMachine[];

  constructor(proposer: GuardedProposer, machines: () => readonly HandWrittenMachine[]) {
    this.#proposer = proposer;
    this.#machines = machines;
  }

  propose(command: ClusterCommand, options?: WaitOptions): Promise<Proposed<unknown>> {
    const caller = this.#caller();
    if (caller === undefined) return this.#proposer.propose(command, options);
    return begin(caller, 'propose', options, (own) => this.#proposer.propose(command, own));
  }

  read(query: ClusterQuery, options?: ReadOptions): Promise<unknown> {
    const caller = this.#caller();
    const isFree = caller?.calls.within === 'query' && options?.consistency === 'local';
    if (caller === undefined || isFree) return this.#proposer.read(query, options);
    return begin(caller, 'read', options, (own) => this.#proposer.read(query, own));
  }

  status(): NodeStatus | undefined {
    return this.#proposer.status();
  }

  #caller(): HandWrittenMachine | undefined {
    return this.#machines().find(({ calls }) => calls.within !== undefined);
  }
}

async function begin<T>(
  { calls, name }: HandWrittenMachine,
  what: string,
  options: ReadOptions | undefined,
  call: (options: ReadOptions) => Promise<T>,
): Promise<T> {
  const subject = `${what} by the machine '${name}'`;
  return calls.begin(subject, options?.signal, (signal) => call({ ...options, signal }));
}
