// Clients that take one lock through lines that fail, in processes that block: whatever they are
// told has to be what one lock could have answered.
import { CoxswainError } from 'coxswain';
import type { HeldLock } from 'coxswain/services';
import {
  checkLinearizable,
  type LockInput,
  models,
  type Operation,
  Random,
} from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { howMany } from '../../../support/how-many.ts';
import { type LeaseProcess, LeaseWorld } from '../../../support/services/lease-world.ts';

const SEEDS = howMany(30, 1000);
const CLIENTS = 4;
const TURNS = 6;
const STEP_MS = 50;

type LockOperation = Operation<LockInput, boolean>;

class Run {
  readonly history: LockOperation[] = [];
  readonly #world: LeaseWorld;
  readonly #draw: Random;
  #events = 0;
  living = CLIENTS;
  lost = 0;

  constructor(world: LeaseWorld, seed: number) {
    this.#world = world;
    this.#draw = new Random(seed, 'locks');
  }

  async live(process: LeaseProcess): Promise<void> {
    for (let turn = 0; turn < TURNS; turn++) {
      await this.#sleep(this.#draw.exponential(300));
      const callAt = this.#now();
      try {
        const waitMs = this.#draw.pick([0, 2000, undefined]);
        const held = await process.locks.acquire('job', { waitMs });
        this.#note({ type: 'acquire', owner: held.token }, callAt, this.#now());
        await this.#hold(held, process);
      } catch (error) {
        if (!(error instanceof CoxswainError || process.way === 'refused')) throw error;
      }
    }
    this.living--;
  }

  /** Disturbs one process after another. */
  async disturb(processes: readonly LeaseProcess[]): Promise<void> {
    while (this.living > 0) {
      const process = this.#draw.pick(processes);
      process.way = this.#draw.pick(['open', 'refused', 'silent', 'lost'] as const);
      await this.#sleep(this.#draw.exponential(2000));
      process.way = 'open';
    }
  }

  async #hold(held: HeldLock, { clock }: LeaseProcess): Promise<void> {
    const endMs = this.#world.clock.now() + this.#draw.exponential(1500);
    const isBlocked = this.#draw.chance(0.3);
    if (isBlocked) clock.block();
    let sureUntil = this.#now();
    while (held.remainingMs() > 0 && this.#world.clock.now() < endMs) {
      sureUntil = Math.max(sureUntil, this.#world.clock.now() + held.remainingMs());
      await this.#sleep(STEP_MS);
    }
    const input = { type: 'release', owner: held.token } as const;
    const isLost = held.remainingMs() === 0;
    const callAt = isLost ? sureUntil : this.#now();
    if (isBlocked) clock.goOn();
    await held.release();
    // A lost lock is released at some time after its holder stopped to believe in it.
    if (isLost) {
      this.lost++;
      this.history.push({ client: held.token, input, callAt, outcome: 'unknown' });
    } else this.#note(input, callAt, this.#now());
  }

  #note(input: LockInput, callAt: number, returnAt: number): void {
    const answer = { output: true, callAt, returnAt, outcome: 'ok' } as const;
    this.history.push({ client: input.owner, input, ...answer });
  }

  /** Later than whatever happened at the same time before. */
  #now(): number {
    return this.#world.clock.now() + ++this.#events * 1e-6;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#world.clock.after(ms, resolve));
  }
}

test(`clients of ${SEEDS} seeds get only results that a single lock could give`, async () => {
  let [taken, lost] = [0, 0];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const world = await LeaseWorld.create();
    const run = new Run(world, seed);
    const processes = Array.from({ length: CLIENTS }, () => world.process(2000));
    for (const process of processes) void run.live(process);
    void run.disturb(processes);
    await world.clock.until(() => run.living === 0, 600_000, 100);
    const { verdict } = checkLinearizable(run.history, models.lock());
    expect(verdict, `seed ${seed}`).toBe('linearizable');
    taken += run.history.length / 2;
    lost += run.lost;
  }
  expect(taken).toBeGreaterThan(SEEDS * 5);
  expect(lost, 'some holders lose their lock').toBeGreaterThan(SEEDS / 10);
});
