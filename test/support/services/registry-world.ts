// One registry that several processes use: a KvMachine whose log time is that of a manual clock.
// Each process has its own way to it, which can fail.
import { KvMachine, type KvProposer, type KvSettings } from 'coxswain/kv';
import { ServiceRegistry, type ServiceView, type ViewChange } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { listRegistry } from '../../../src/services/internal.ts';
import { TestMachine } from '../kv/machine.ts';
import { proposerOf } from '../kv/proposer.ts';

export const TTL_MS = 9000;

export interface Process {
  readonly registry: ServiceRegistry;
  /** False: whatever it sends fails. */
  isConnected: boolean;
  /** The commands that it has sent, by type. */
  readonly sent: string[];
  /** Is called when a command was applied, and before the process has the answer. */
  onApplied?: (type: string) => void;
}

export class RegistryWorld {
  readonly clock: ManualClock = new ManualClock();
  readonly machine: TestMachine;
  readonly #proposer: KvProposer;
  #isRunning = true;

  static async create(settings?: Partial<KvSettings>): Promise<RegistryWorld> {
    return new RegistryWorld(await KvMachine.create(settings));
  }

  constructor(machine: KvMachine) {
    this.machine = new TestMachine(machine);
    this.#proposer = proposerOf(this.machine);
    this.#tick();
  }

  start(options: { readonly ttlMs?: number } = {}): Process {
    const check = () => {
      if (!process.isConnected) throw new Error('the cluster cannot be reached');
      this.machine.timeMs = 1_000_000 + this.clock.now();
    };
    const proposer: KvProposer = {
      propose: async (command, wait) => {
        process.sent.push(command.type);
        check();
        const answer = this.#proposer.propose(command, wait);
        process.onApplied?.(command.type);
        return answer;
      },
      read: async (query, wait) => {
        check();
        return this.#proposer.read(query, wait);
      },
    };
    const parts = { proposer, machine: this.machine.machine, clock: this.clock };
    const registry = new ServiceRegistry({ ...parts, ttlMs: TTL_MS, ...options });
    const process: Process = { registry, isConnected: true, sent: [] };
    return process;
  }

  /** While the cluster stands still, no lease ends. */
  set isRunning(isRunning: boolean) {
    this.#isRunning = isRunning;
  }

  #tick(): void {
    if (this.#isRunning) {
      this.machine.timeMs = 1_000_000 + this.clock.now();
      this.machine.tick();
    }
    this.clock.after(100, () => this.#tick());
  }
}

export async function listNodes(proposer: KvProposer, service?: string) {
  return (await listRegistry(proposer, service)).nodes;
}

export function idsOf({ nodes }: ServiceView): string {
  return nodes.map(({ id }) => id).join('');
}

/** Notes each change of a view, such as `joined a`. */
export function notesOf(view: ServiceView): string[] {
  const notes: string[] = [];
  void (async () => {
    for await (const { node, type } of view.watch() as AsyncIterable<ViewChange>) {
      notes.push(`${type} ${node.id}`);
    }
    notes.push('over');
  })();
  return notes;
}
