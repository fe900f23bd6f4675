// Processes with a way to one KvMachine, which can fail. Log time is that of a manual clock.
import { type Cancel, type Clock, CoxswainError, type WaitOptions } from 'coxswain';
import { KvMachine, type KvProposer } from 'coxswain/kv';
import { Locks } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { TestMachine } from '../kv/machine.ts';
import { proposerOf } from '../kv/proposer.ts';

/** Its wall clock can be set, or go on while the machine sleeps. */
class TwoClocks extends ManualClock {
  aheadMs = 0;

  override wallMs(): number {
    return super.wallMs() + this.aheadMs;
  }
}

const UNCLEAR = { outcome: 'unknown', retryable: true } as const;

/** What happens to a command. `lost`: it is applied, but its answer never arrives. */
type Way = 'open' | 'refused' | 'lost' | 'silent';

/** The clock of a process whose event loop can be blocked. Time goes on, but no timer fires. */
class BlockedClock implements Clock {
  readonly #clock: Clock;
  #late: (() => void)[] | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  after(delayMs: number, callback: () => void): Cancel {
    let isCancelled = false;
    const run = () => {
      if (!isCancelled) callback();
    };
    const cancel = this.#clock.after(delayMs, () => {
      if (this.#late === undefined) run();
      else this.#late.push(run);
    });
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  soon(callback: () => void): void {
    this.#clock.soon(callback);
  }

  block(): void {
    this.#late = [];
  }

  goOn(): void {
    const late = this.#late ?? [];
    this.#late = undefined;
    for (const callback of late) callback();
  }
}

export function loggerOf(warnings: string[]) {
  const ignore = () => undefined;
  const warn = (_: object, message: string) => void warnings.push(message);
  return { debug: ignore, info: ignore, error: ignore, warn };
}

export class LeaseProcess {
  readonly clock: BlockedClock;
  way: Way = 'open';
  /** The commands that were sent, by type. */
  readonly sent: string[] = [];
  readonly warnings: string[] = [];
  readonly proposer: KvProposer;
  readonly locks: Locks;

  constructor(world: LeaseWorld, ttlMs: number) {
    this.clock = new BlockedClock(world.clock);
    const { propose, read } = proposerOf(world.machine);
    const silence = (wait: WaitOptions = {}) => {
      return new Promise<never>((_, reject) => {
        const late = () => reject(new CoxswainError('ERR_TIMEOUT', 'late', UNCLEAR));
        world.clock.after(wait.timeoutMs ?? 5000, late);
      });
    };
    this.proposer = {
      read,
      propose: async (command, wait) => {
        this.sent.push(command.type);
        const { way } = this;
        if (way === 'refused') throw new Error('cannot be reached');
        if (way === 'silent') return silence(wait);
        world.tick();
        const answer = await propose(command, wait);
        return way === 'lost' ? silence(wait) : answer;
      },
    };
    const { clock, proposer } = this;
    const logger = loggerOf(this.warnings);
    this.locks = new Locks({ proposer, grants: world.machine.machine, clock, ttlMs, logger });
  }
}

export class LeaseWorld {
  readonly clock = new TwoClocks();
  readonly machine: TestMachine;

  static async create(): Promise<LeaseWorld> {
    return new LeaseWorld(await KvMachine.create());
  }

  constructor(machine: KvMachine) {
    this.machine = new TestMachine(machine);
  }

  process(ttlMs = 9000): LeaseProcess {
    return new LeaseProcess(this, ttlMs);
  }

  /** Whether the cluster still has the lease. */
  has(lease: number): boolean {
    this.tick();
    return this.machine.machine.query({ type: 'lease', lease }).lease !== undefined;
  }

  /** How many hold the lock, and how many wait. */
  line(lock: string): readonly [holding: number, waiting: number] {
    this.tick();
    const { holders = [], waiting = 0 } =
      this.machine.machine.query({ type: 'lock', lock }).lock ?? {};
    return [holders.length, waiting];
  }

  tick(): void {
    this.machine.timeMs = 1_000_000 + this.clock.now();
    this.machine.tick();
  }
}
