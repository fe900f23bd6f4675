// Takes the shop through a release and the faults of a plan. Every process consumes, and scans.
// Operators patch, cancel messages and retry dead letters. Workers stop before long handlers end.
import { isDeepStrictEqual } from 'node:util';
import { CoxswainError, FinalError } from 'coxswain';
import type { Cluster, HandlerContext, OwnMachines } from 'coxswain/cluster';
import { outcomeOf } from '../../../../../src/testkit/cluster/cluster-run.ts';
import type { StoryReport } from '../../../story-command.ts';
import { type OpenProcess, unlessKilled } from '../story-run.ts';
import type { ShopPlan } from './plan.ts';
import type { NewOrder, ShopCalls, ShopOrder } from './shop.ts';
import {
  type HandlerRecord,
  type ScanRecord,
  type ShopHistory,
  shopFindings,
} from './shop-model.ts';
import { ShopOperator } from './shop-operator.ts';
import { ShopRun } from './shop-run.ts';
import { ShopSupport } from './shop-support.ts';

const CUSTOMERS = ['ann', 'Ann', 'ben', 'zoe', 'zoë'];
const CALLERS = 3;
const THINKING_MS = 200;
const WORKER_GRACE_MS = 100;
const ENDING_MS = 120_000;

export function simulateShop(plan: ShopPlan): Promise<StoryReport> {
  const trial = new ShopTrial(plan);
  return trial.run.report(async () => {
    const finding = await trial.judge();
    if (finding !== undefined) trial.run.alarm(finding);
  });
}

class ShopTrial {
  readonly run: ShopRun;
  readonly #isCalm: boolean;
  readonly #calls: ShopHistory['calls'][number][] = [];
  readonly #handlers: HandlerRecord[] = [];
  readonly #scans: ScanRecord[] = [];
  #lastCall = 0;
  #isCalling = true;
  #isPlaying = true;

  constructor(plan: ShopPlan) {
    this.#isCalm = plan.isOrderly && plan.size > 2;
    // Without faults, the lease has to outlast a member that is down in a release.
    const options = { concurrency: 3, leaseMs: this.#isCalm ? 10_000 : 2000 };
    this.run = new ShopRun(plan);
    this.run.onStart = (process) => {
      const handler = (order: NewOrder, context: HandlerContext) =>
        this.#handle(process, order, context);
      const graceMs = process.host.isMember ? undefined : WORKER_GRACE_MS;
      process.cluster.consume('shop', 'charge' as never, handler as never, { ...options, graceMs });
    };
  }

  async judge(): Promise<string | undefined> {
    const { run } = this;
    const scanning = this.#scan();
    const operator = new ShopOperator(run);
    const patching = [operator.work(), operator.work()];
    const support = new ShopSupport(run);
    const supporting = support.work();
    await this.#play();
    support.mayCancel = false;
    this.#isPlaying = false;
    operator.isWorking = false;
    await Promise.all([scanning, ...patching]);
    const [orders = [], ...others] = await this.#readAtTheEnd(support);
    support.isWorking = false;
    await supporting;
    const { thrown } = run;
    const { blamedForStops, cancellations } = support;
    if (!others.every((each) => isDeepStrictEqual(each, orders))) return 'the members differ';
    Object.assign(run.counts, {
      orders: orders.length,
      handlers: this.#handlers.length,
      'handlers: aborted': this.#handlers.filter(({ isAborted }) => isAborted).length,
      'handlers: stopped': this.#handlers.filter(({ isStopped }) => isStopped).length,
      'orders: cancelled': [...cancellations.values()].filter((it) => it === 'confirmed').length,
      'orders: done has thrown': thrown.size,
      scans: this.#scans.length,
      'runs without a crash or a partition': Number(this.#isCalm),
    });
    const calls = this.#calls;
    const history = { calls, handlers: this.#handlers, scans: this.#scans, isCalm: this.#isCalm };
    const [finding] = shopFindings({ ...history, blamedForStops, cancellations, thrown }, orders);
    return finding ?? operator.judge(run.counts);
  }

  async #play(): Promise<void> {
    const { run } = this;
    await run.start();
    for (let left = CALLERS; left > 0; left--) run.track(this.#keepCalling());
    await run.release();
    this.#isCalling = false;
    await run.finishTracked();
    await run.untilReady(run.world.everyone);
  }

  async #keepCalling(): Promise<void> {
    const { run } = this;
    while (this.#isCalling) {
      await run.wait(THINKING_MS * run.random());
      const process = run.processOn(run.pick(run.world.everyone).id);
      if (process === undefined) continue;
      const call = this.#call(process);
      run.track(call);
      // A call that waits must not stop the load on the other processes.
      await Promise.race([call, run.wait(THINKING_MS)]);
    }
  }

  /** Leaves out a call whose process is killed, since nobody is told anything about that call. */
  async #call(process: OpenProcess): Promise<void> {
    const { run } = this;
    const shop = this.#shopOn(process.host.id);
    const id = ++this.#lastCall;
    const customer = run.pick(CUSTOMERS);
    const order = { id, customer, key: run.random() < 0.3 ? customer : undefined };
    const sent = run.random() < 0.4 ? customer : order;
    const call = { id, sent, process: process.host.id, startMs: run.world.now };
    const answer = (sent === order ? shop.order(order) : shop.find(customer)).then(
      (value) => ({ outcome: 'confirmed' as const, value }),
      (error) => ({ outcome: outcomeOf(error), value: error }),
    );
    const told = await unlessKilled(process, answer);
    if (told !== undefined) this.#calls.push({ ...call, ...told, endMs: run.world.now });
  }

  /** It ignores its signal, so its result may come after another consumer has got the message. */
  async #handle(process: OpenProcess, { id }: NewOrder, context: HandlerContext): Promise<string> {
    const { run } = this;
    const record: HandlerRecord = {
      order: id,
      message: context.id,
      process: process.host.id,
      startMs: run.world.now,
      endMs: Number.POSITIVE_INFINITY,
      outcome: undefined,
      isAborted: false,
      isStopped: false,
    };
    const receipt = `receipt ${this.#handlers.push(record)}`;
    const end = () => Math.min(record.endMs, run.world.now);
    context.signal.onabort = () => {
      const isStopped = context.signal.reason.code === 'ERR_CLOSED';
      Object.assign(record, { endMs: end(), isAborted: true, isStopped });
    };
    await unlessKilled(process, run.wait(run.random() ** 6 * 5000));
    const error =
      id % 11 === 0 ? new FinalError('declined') : run.random() < 0.25 && new Error('busy');
    Object.assign(record, { endMs: end(), outcome: error ? error.name : receipt });
    if (error) throw error;
    return receipt;
  }

  async #scan(): Promise<void> {
    const { run } = this;
    for (await run.wait(1000); this.#isPlaying; await run.wait(1000)) {
      const cluster = run.processOn(run.pick(run.world.everyone).id)?.cluster;
      if (cluster === undefined) continue;
      // The scan of a process that has crashed never ends.
      await Promise.race([this.#scanOnce(cluster), run.wait(5000)]);
    }
  }

  async #scanOnce(cluster: Cluster<OwnMachines>): Promise<void> {
    const startMs = this.run.world.now;
    const orders: ShopOrder[] = [];
    try {
      for await (const [, value] of cluster.scan('shop', 'orders' as never)) {
        const { note: _, padding: __, ...order } = value as ShopOrder & Record<string, unknown>;
        if (orders.push(order) % 16 === 1) await this.run.wait(100);
      }
      this.#scans.push({ startMs, orders });
    } catch (error) {
      if (!(error instanceof CoxswainError)) throw error;
    }
  }

  /** Waits until the outbox is empty, or for as long as that could take. */
  async #readAtTheEnd(support: ShopSupport): Promise<readonly (readonly ShopOrder[])[]> {
    const { run } = this;
    const readAll = () =>
      Promise.all(run.world.members.map(async ({ id }) => this.#shopOn(id).all()));
    for (const dueMs = run.world.now + ENDING_MS; run.world.now < dueMs; await run.wait(1000)) {
      if ((await support.messagesOn('a'))?.length !== 0) continue;
      const all = await readAll().catch(() => undefined);
      if (all !== undefined) return all;
    }
    return readAll();
  }

  #shopOn(id: string): ShopCalls {
    const shop = this.run.processOn(id)?.cluster.machines['shop'] as ShopCalls | undefined;
    if (shop === undefined) throw new Error(`${id} does not run`);
    return shop;
  }
}
