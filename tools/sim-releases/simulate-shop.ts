// Takes the shop through a release and the faults of a plan. Every process consumes, and scans.
// Operators patch, cancel messages and retry dead letters. Workers stop before long handlers end.
import { isDeepStrictEqual } from 'node:util';
import { CoxswainError, FinalError } from 'coxswain';
import type { Cluster, HandlerContext, OwnMachines } from 'coxswain/cluster';
import { loadChecksum } from '../../src/lib/checksum.ts';
import { ClusterRun, type WorkloadContext } from '../../src/testkit/cluster/cluster-run.ts';
import type { StoryReport } from '../sim/story-command.ts';
import type { ReleasesPlan } from './plan.ts';
import { type NewOrder, type ShopCalls, type ShopOrder, shopOf } from './shop.ts';
import { type HandlerRecord, type ScanRecord, shopFindings } from './shop-model.ts';
import { ShopOperator } from './shop-operator.ts';
import { ShopSupport } from './shop-support.ts';
import { reportOf } from './simulate-releases.ts';

const CUSTOMERS = ['ann', 'Ann', 'ben', 'zoe', 'zoë'];
const WORKER_GRACE_MS = 100;
const ENDING_MS = 120_000;

export async function simulateShop(plan: ReleasesPlan): Promise<StoryReport> {
  await loadChecksum();
  return reportOf(new ShopTrial(plan));
}

class ShopTrial {
  readonly run: ClusterRun;
  readonly counts: Record<string, number> = {};
  readonly #isCalm: boolean;
  readonly #sent = new Map<number, NewOrder | string>();
  readonly #handlers: HandlerRecord[] = [];
  readonly #scans: ScanRecord[] = [];
  #isPlaying = true;

  constructor(plan: ReleasesPlan) {
    const { isOrderly, seed, size } = plan;
    const noiseOf = (id: string) => Number(size > 2 && seed % 3 === 0 && id === 'b');
    this.#isCalm = isOrderly && size > 2;
    // Without faults, the lease has to outlast a member that is down in a release.
    const options = { concurrency: 3, leaseMs: this.#isCalm ? 10_000 : 2000 };
    this.run = new ClusterRun({
      ...plan,
      workers: 2,
      releases: 2,
      codeOf: (release, id) => ({ shop: shopOf(release, noiseOf(id)) }),
      workload: ({ shop }: { shop: ShopCalls }, context) => this.#call(shop, context),
      started: (cluster, id) => {
        const handler = (order: NewOrder, context: HandlerContext) =>
          this.#handle(id, order, context);
        const graceMs = this.run.world.workerIds.includes(id) ? WORKER_GRACE_MS : undefined;
        cluster.consume('shop', 'charge' as never, handler as never, { ...options, graceMs });
      },
    });
  }

  async judge(): Promise<string | undefined> {
    const { run } = this;
    const scanning = this.#scan();
    const operator = new ShopOperator(run);
    const patching = [operator.work(), operator.work()];
    const support = new ShopSupport(run);
    const supporting = support.work();
    await run.play();
    support.mayCancel = false;
    this.#isPlaying = false;
    operator.isWorking = false;
    await Promise.all([scanning, ...patching]);
    const [orders = [], ...others] = await this.#readAtTheEnd(support);
    support.isWorking = false;
    await supporting;
    const thrown = await this.#shopOn('a').thrown();
    const { blamedForStops, cancellations } = support;
    if (!others.every((each) => isDeepStrictEqual(each, orders))) return 'the members differ';
    for (const handler of this.#handlers) {
      const crash = run.events.find(({ atMs, kind, process }) => {
        const isCrash = kind === 'crash' || kind === 'lost-disk';
        return isCrash && process === handler.process && atMs >= handler.startMs;
      });
      handler.endMs = Math.min(handler.endMs, crash?.atMs ?? Number.POSITIVE_INFINITY);
    }
    Object.assign(this.counts, {
      orders: orders.length,
      handlers: this.#handlers.length,
      'handlers: aborted': this.#handlers.filter(({ isAborted }) => isAborted).length,
      'handlers: stopped': this.#handlers.filter(({ isStopped }) => isStopped).length,
      'orders: cancelled': [...cancellations.values()].filter((it) => it === 'confirmed').length,
      'orders: done has thrown': thrown.size,
      scans: this.#scans.length,
      'runs without a crash or a partition': Number(this.#isCalm),
      'runs with a difference': Number(
        run.events.some(({ message = '' }) => /differs|diverged/.test(message)),
      ),
    });
    const calls = run.calls.map((call) => ({ ...call, sent: this.#sent.get(call.id) as NewOrder }));
    const history = { calls, handlers: this.#handlers, scans: this.#scans, isCalm: this.#isCalm };
    const [finding] = shopFindings({ ...history, blamedForStops, cancellations, thrown }, orders);
    return finding ?? operator.judge(this.counts);
  }

  #call(shop: ShopCalls, { id, random }: WorkloadContext): Promise<unknown> {
    const customer = CUSTOMERS[Math.floor(random() * CUSTOMERS.length)] as string;
    const order = { id, customer, key: random() < 0.3 ? customer : undefined };
    const isQuery = random() < 0.4;
    this.#sent.set(id, isQuery ? customer : order);
    return isQuery ? shop.find(customer) : shop.order(order);
  }

  /** It ignores its signal, so its result may come after another consumer has got the message. */
  async #handle(process: string, { id }: NewOrder, context: HandlerContext): Promise<string> {
    const { clock, random } = this.run;
    const record: HandlerRecord = {
      order: id,
      message: context.id,
      process,
      startMs: clock.now(),
      endMs: Number.POSITIVE_INFINITY,
      outcome: undefined,
      isAborted: false,
      isStopped: false,
    };
    const receipt = `receipt ${this.#handlers.push(record)}`;
    const end = () => Math.min(record.endMs, clock.now());
    context.signal.onabort = () => {
      const isStopped = context.signal.reason.code === 'ERR_CLOSED';
      Object.assign(record, { endMs: end(), isAborted: true, isStopped });
    };
    await this.run.wait(random() ** 6 * 5000);
    const error = id % 11 === 0 ? new FinalError('declined') : random() < 0.25 && new Error('busy');
    Object.assign(record, { endMs: end(), outcome: error ? error.name : receipt });
    if (error) throw error;
    return receipt;
  }

  async #scan(): Promise<void> {
    const { run } = this;
    for (await run.wait(1000); this.#isPlaying; await run.wait(1000)) {
      const cluster = run.clusterOf(
        run.processes[Math.floor(run.random() * run.processes.length)] ?? '',
      );
      if (cluster === undefined) continue;
      // The scan of a process that has crashed never ends.
      await Promise.race([this.#scanOnce(cluster), run.wait(5000)]);
    }
  }

  async #scanOnce(cluster: Cluster<OwnMachines>): Promise<void> {
    const startMs = this.run.clock.now();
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
      Promise.all(run.world.memberIds.map(async (id) => this.#shopOn(id).all()));
    for (const dueMs = run.clock.now() + ENDING_MS; run.clock.now() < dueMs; await run.wait(1000)) {
      if ((await support.messagesOn('a'))?.length !== 0) continue;
      const all = await readAll().catch(() => undefined);
      if (all !== undefined) return all;
    }
    return readAll();
  }

  #shopOn(id: string): ShopCalls {
    const shop = this.run.clusterOf(id)?.machines['shop'] as ShopCalls | undefined;
    if (shop === undefined) throw new Error(`${id} does not run`);
    return shop;
  }
}
