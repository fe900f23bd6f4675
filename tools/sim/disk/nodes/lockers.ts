// Processes that take locks through their own member, hold them for a while and write under them.
// Their event loops stall, their machines sleep, and their wall clocks are set. Whatever they
// believe, a lock never has more holders than places.
import { CoxswainError } from '../../../../src/errors.ts';
import { jsonValues, type KvMachine, proposeWrites } from '../../../../src/kv/index.ts';
import { type HeldLock, Locks } from '../../../../src/services/index.ts';
import { Random } from '../../../../src/testkit/simulator/index.ts';
import { NAMESPACE } from './chronicle.ts';
import type { Cluster } from './cluster.ts';
import type { Member, Node } from './member.ts';
import { OwnClock } from './own-clock.ts';

/** The locks, and the number of their places. */
const PLACES = { one: 1, two: 2 } as const;
const THINK_MS = 200;
const HOLD_MS = 600;
const LOOK_MS = 100;

type Lock = keyof typeof PLACES;

/** Somebody who has been told that it holds the lock. */
interface Believer {
  readonly held: HeldLock;
  readonly isAlive: () => boolean;
}

/** Its monotonic clock stands still while the machine sleeps. */
class SleepyClock extends OwnClock {
  sleptMs = 0;

  override now(): number {
    return super.now() - this.sleptMs;
  }
}

export class Lockers {
  readonly #cluster: Cluster;
  readonly #believers = new Set<Believer>();
  /** The token of each write under a lock, by revision. */
  readonly #tokens = new Map<number, number>();
  #living = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get areDone(): boolean {
    return this.#living === 0;
  }

  start(): void {
    this.#living = this.#cluster.plan.lockers;
    for (let locker = 0; locker < this.#living; locker++) {
      void this.#live(new Random(this.#cluster.plan.seed, `locker ${locker}`)).then(() => {
        this.#living--;
      });
    }
  }

  /** At the end: nobody has written after a later holder. */
  judge(): void {
    let last = 0;
    for (const [revision, token] of [...this.#tokens].sort(([a], [b]) => a - b)) {
      if (token < last) {
        this.#cluster.referee.fail(`revision ${revision} is of token ${token}, after ${last}`);
      }
      last = token;
    }
  }

  async #live(draw: Random): Promise<void> {
    for (;;) {
      await this.#cluster.sleep(draw.exponential(THINK_MS));
      if (this.#cluster.isCalm) return;
      const member = draw.pick(this.#cluster.members);
      const { machine, node } = member;
      if (machine === undefined || node === undefined) continue;
      const clock = new SleepyClock(this.#cluster.clock);
      clock.rate = 0.9 + 0.2 * draw.unit();
      const process = new LockingProcess({ cluster: this.#cluster, member, node, machine, clock });
      const told = await Promise.race([this.#turn(process, draw), process.ended()]);
      process.isOver = true;
      this.#cluster.say('lock', member.id, told);
    }
  }

  async #turn(process: LockingProcess, draw: Random): Promise<string> {
    const name = draw.pick<Lock>(['one', 'one', 'two']);
    const locks = process.locks(draw.pick([500, 2000, 5000]));
    const waitMs = draw.pick([0, 1000, undefined]);
    try {
      const held = await locks.acquire(name, { limit: PLACES[name], waitMs });
      this.#check(name);
      const isLost = await this.#hold(process, held, draw);
      return `${name} ${held.token} ${isLost ? 'lost' : 'released'}`;
    } catch (error) {
      if (!(error instanceof CoxswainError)) throw error;
      return `${name} ${error.code}`;
    }
  }

  /** Returns whether the lock was lost. It is released even if the write fails. */
  async #hold(process: LockingProcess, held: HeldLock, draw: Random): Promise<boolean> {
    const believer = { held, isAlive: () => process.isAlive };
    this.#believers.add(believer);
    try {
      await process.live(draw);
      if (held.name === 'one' && held.remainingMs() > 0) await this.#write(process, held);
      await process.live(draw);
      return held.remainingMs() === 0;
    } finally {
      this.#believers.delete(believer);
      await held.release();
    }
  }

  /** Called when somebody is told that it holds the lock. */
  #check(name: Lock): void {
    const others = [...this.#believers].filter(({ held, isAlive }) => {
      return held.name === name && isAlive() && held.remainingMs() > 0;
    });
    if (others.length < PLACES[name]) return;
    const tokens = others.map(({ held }) => held.token).join(', ');
    this.#cluster.referee.fail(`the lock '${name}' is given out while ${tokens} hold it`);
  }

  async #write({ node }: LockingProcess, { condition, token }: HeldLock): Promise<void> {
    const reason = `token ${token}`;
    const content = jsonValues<string>().encode(reason);
    const writes = [{ namespace: NAMESPACE, key: 'lock', content }];
    const written = await proposeWrites(node, { writes, conditions: [condition], reason });
    this.#tokens.set(written.revision, token);
  }
}

interface ProcessParts {
  readonly cluster: Cluster;
  readonly member: Member;
  readonly node: Node;
  readonly machine: KvMachine;
  readonly clock: SleepyClock;
}

class LockingProcess {
  readonly node: Node;
  readonly #parts: ProcessParts;
  isOver = false;

  constructor(parts: ProcessParts) {
    this.#parts = parts;
    this.node = parts.node;
  }

  get isAlive(): boolean {
    return this.#parts.member.node === this.node;
  }

  locks(ttlMs: number): Locks {
    const { clock, machine, node } = this.#parts;
    return new Locks({ proposer: node, grants: machine, clock, ttlMs });
  }

  /** Resolves when the process of the member has ended, which is never told anything more. */
  async ended(): Promise<string> {
    while (this.isAlive && !this.isOver) await this.#parts.cluster.sleep(LOOK_MS);
    if (!this.isOver) this.#parts.clock.end();
    return 'ended';
  }

  /** Some time passes, in which the process may not run, or may not notice. */
  async live(draw: Random): Promise<void> {
    const { clock, cluster } = this.#parts;
    const ms = draw.exponential(HOLD_MS);
    // With both at once, no clock would tell how much time has passed.
    const odd = clock.rate > 1 ? 'sleeps' : 'is set';
    const kind = cluster.isCalm ? 'runs' : draw.pick(['runs', 'runs', 'stalls', odd]);
    if (kind === 'is set') clock.wallAheadMs += 10_000 * (draw.unit() - 0.5);
    if (kind === 'runs' || kind === 'is set') return cluster.sleep(ms);
    clock.stall();
    await cluster.sleep(5 * ms);
    if (kind === 'sleeps') clock.sleptMs += 5 * ms * clock.rate;
    clock.goOn();
  }
}
