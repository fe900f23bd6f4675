// A support team that looks after the outbox of the shop. It cancels some messages, retries the
// dead letters, and notes what the outbox says about each message.
import { CoxswainError } from 'coxswain';
import { outboxOf } from 'coxswain/cluster';
import type { CancelOutcome } from './shop-model.ts';
import { refused } from './shop-operator.ts';
import type { ShopRun } from './shop-run.ts';

interface SeenMessage {
  readonly id: string;
  readonly error?: { readonly code?: unknown };
}

export class ShopSupport {
  mayCancel = true;
  isWorking = true;
  /** By the ID of the message. */
  readonly cancellations = new Map<string, CancelOutcome>();
  /** The messages against which the outbox has counted an orderly stop. */
  readonly blamedForStops = new Set<string>();
  readonly #run: ShopRun;

  constructor(run: ShopRun) {
    this.#run = run;
  }

  async work(): Promise<void> {
    const run = this.#run;
    for (await run.wait(500); this.isWorking; await run.wait(500 * run.random())) {
      // The calls of a process that has crashed never end.
      await Promise.race([this.#visit(run.pick(run.world.members).id), run.wait(2000)]);
    }
  }

  /** Resolves with undefined if that member does not answer. */
  async messagesOn(id: string): Promise<readonly SeenMessage[] | undefined> {
    const data = this.#run.world.hosts.get(id)?.process?.backend?.data.get('shop');
    const page = await data?.messages({ limit: 1000 }, undefined).catch(refused);
    return page?.entries as readonly SeenMessage[] | undefined;
  }

  async #visit(member: string): Promise<void> {
    const run = this.#run;
    const messages = (await this.messagesOn(member)) ?? [];
    for (const { error, id } of messages) {
      if (error?.code === 'ERR_CLOSED') this.blamedForStops.add(id);
    }
    const cluster = run.processOn(member)?.cluster;
    if (cluster === undefined || messages.length === 0) return;
    const { id } = run.pick(messages);
    if (!this.mayCancel || this.cancellations.has(id) || run.random() < 0.7) {
      await cluster.deadMessages('shop').retryAll().catch(refused);
      return;
    }
    this.cancellations.set(id, 'unknown');
    try {
      await outboxOf(cluster, 'shop').cancel(id);
      this.cancellations.set(id, 'confirmed');
    } catch (error) {
      if (!(error instanceof CoxswainError)) throw error;
      if (error.outcome === 'not-applied') this.cancellations.set(id, 'not-applied');
    }
  }
}
