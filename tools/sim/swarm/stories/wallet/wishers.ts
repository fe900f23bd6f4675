// Calls the wishlist, takes it through rollouts and rollbacks, and checks it by a model.
import { isDeepStrictEqual } from 'node:util';
import { CoxswainError, MachineError, type WaitOptions } from 'coxswain';
import { type OpenProcess, unlessKilled } from '../story-run.ts';
import type { WalletRun } from './wallet-run.ts';
import {
  FILLER_ROWS,
  FIRST_TICKET,
  type FinalWishes,
  groupOf,
  LAST_EDITION,
  type Wish,
  type WishOrder,
  weightOf,
} from './wishlist.ts';

interface WishCalls {
  wish(order: WishOrder, options: WaitOptions): Promise<Wish>;
  all(): Promise<FinalWishes>;
}

interface SentWish extends WishOrder {
  readonly process: OpenProcess;
  outcome: Wish | 'refused' | 'unknown';
}

const SHOPS = 4;
const ITEMS = 150;
const ALTERNATIONS = 3;

export class Wishers {
  readonly #run: WalletRun;
  readonly #sent: SentWish[] = [];
  readonly #pending = new Set<SentWish>();

  constructor(run: WalletRun) {
    this.#run = run;
  }

  burst(process: OpenProcess): void {
    const run = this.#run;
    const below = (limit: number) => Math.floor(run.random() * limit);
    for (let left = this.#pending.size < 8 ? 1 + below(3) : 0; left > 0; left--) {
      const id = `${this.#sent.length}`;
      const order = { id, item: below(ITEMS), shop: below(SHOPS), setsTimer: below(4) === 0 };
      const sent: SentWish = { ...order, process, outcome: 'unknown' };
      this.#sent.push(sent);
      this.#pending.add(sent);
      const answered = callsOf(process)
        .wish(order, { timeoutMs: 4000 })
        .then(
          (outcome) => Object.assign(sent, { outcome }),
          (error) => this.#failed(sent, error),
        );
      void unlessKilled(process, answered).finally(() => this.#pending.delete(sent));
    }
  }

  /** Lets members with random editions lead in turn, and then deploys the last edition. */
  async alternate(): Promise<void> {
    const run = this.#run;
    const { members } = run.world;
    const turns = Array.from({ length: ALTERNATIONS }, () => run.pick(members));
    for (const [at, host] of [...turns, ...members].entries()) {
      const edit = at < ALTERNATIONS ? run.pick([0, 1, LAST_EDITION]) : LAST_EDITION;
      if (edit < host.build.edit) run.count('wishlist: rollbacks');
      if (edit !== host.build.edit) await run.restart('restart', host, 0, { edit });
      await run.until(`${host.id} is ready`, () => host.isReady);
      if (at < ALTERNATIONS) await run.inflict('transfer-to', host, 100);
      this.burst(run.pick(run.running));
    }
  }

  async judge(): Promise<void> {
    const run = this.#run;
    const machines = () =>
      run.world.members.map(({ process }) => process?.backend?.member.machine.find('wishlist'));
    // A process that has ended runs no timers, so a call that was waiting there stays unknown.
    const isSettled = () =>
      [...this.#pending].every(({ process }) => process.ended.aborted) &&
      machines().every((each) => each?.machine.pendingTimers === 0) &&
      !storedWeights(machines()[0]?.machine.state).includes(undefined) &&
      new Set(machines().map((each) => each?.machine.digest?.())).size === 1;
    await run.until(
      'the wishlists are equal and rewritten, and their timers have fired',
      isSettled,
    );
    const final = await callsOf(run.pick(run.running)).all();
    const stored = machines().map((each) => storedWeights(each?.machine.state));
    const weights = [...Array.from({ length: FILLER_ROWS }, () => undefined), ...final.wishes].map(
      weightOf,
    );
    if (!stored.every((each) => isDeepStrictEqual(each, weights)))
      run.alarm('wishlist: a stored weight is wrong');
    const [finding] = [...wrongSteps(final), ...wrongReads(final), ...this.#wrongOutcomes(final)];
    if (finding !== undefined) run.alarm(`wishlist: ${finding}`);
    for (const { edition } of final.wishes) run.count(`wishlist: steps of edition ${edition}`);
  }

  #failed(sent: SentWish, error: unknown): void {
    const isDuplicate = error instanceof MachineError && error.uniqueIndex === 'item';
    const isOutage =
      error instanceof CoxswainError &&
      (error.code !== 'ERR_VERSION_UNSUPPORTED' || error.message.includes('is not active yet'));
    if (isDuplicate) this.#run.count('wishlist: refused duplicates');
    if (isDuplicate || (isOutage && error.outcome === 'not-applied')) sent.outcome = 'refused';
    else if (!isOutage) this.#run.alarm(`wish ${sent.id} fails needlessly: ${error}`);
  }

  *#wrongOutcomes({ wishes }: FinalWishes): Generator<string> {
    const lastOf = new Map<OpenProcess, number>();
    for (const { id, outcome, process, setsTimer } of this.#sent) {
      const at = wishes.findIndex((wish) => wish.id === id);
      const hasFired = wishes.some((wish) => wish.id === `timer of ${id}`);
      if (hasFired !== (setsTimer && at >= 0)) yield `the timer of ${id} is lost, or has no cause`;
      if (outcome === 'refused' && at >= 0) yield `the refused wish ${id} is stored`;
      if (typeof outcome === 'string') continue;
      if (!isDeepStrictEqual(wishes[at], outcome)) yield `the confirmed wish ${id} is lost`;
      if (at < (lastOf.get(process) ?? 0)) yield `wish ${id} has overtaken an earlier call`;
      lastOf.set(process, at);
    }
  }
}

function* wrongSteps({ ticketed, wishes }: FinalWishes): Generator<string> {
  const expected: string[] = [];
  for (const [at, { edition, id, inShop, item, shop, ticket }] of wishes.entries()) {
    const count = (matches: (wish: Wish) => boolean) => wishes.slice(0, at).filter(matches).length;
    if (count((wish) => wish.id === id) > 0) yield `${id} has run twice`;
    if (edition === 0) continue;
    if (ticket !== FIRST_TICKET + expected.length) yield `${id} has the wrong ticket ${ticket}`;
    expected.push(id);
    if (shop > 0 && inShop !== count((wish) => wish.shop === shop)) yield `${id} saw a wrong index`;
    if (edition >= 2 && count((wish) => wish.item === item) > 0) yield `${id} is a new duplicate`;
  }
  if (!isDeepStrictEqual(ticketed, expected)) yield 'the added table has lost rows';
}

/** Each step must have seen the index and the default of its own edition. */
function* wrongReads({ wishes }: FinalWishes): Generator<string> {
  for (const [at, wish] of wishes.entries()) {
    const { edition, id, inGroup, lastWeight, light } = wish;
    const earlier = wishes.slice(0, at);
    const group = earlier.filter((each) =>
      isDeepStrictEqual(groupOf(edition, each), groupOf(edition, wish)),
    );
    if (inGroup !== group.length) yield `${id} saw the index of another edition`;
    if (edition > 0 && lastWeight !== weightOf(earlier.at(-1))) yield `${id} saw a wrong weight`;
    const unweighed = FILLER_ROWS + earlier.filter((each) => each.edition === 0).length;
    if (light !== undefined && light !== unweighed) yield `${id} saw an index without the defaults`;
  }
}

function storedWeights(state: unknown): readonly unknown[] {
  const { wishes } = state as { wishes: Map<string, { weight?: number }> };
  return Array.from(wishes.values(), ({ weight }) => weight);
}

function callsOf({ cluster }: OpenProcess): WishCalls {
  return cluster.machines['wishlist'] as unknown as WishCalls;
}
