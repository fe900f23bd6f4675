// Clients that write all the time, more at some times than at others.
import type { Member } from './members.ts';

const CUSTOMERS = ['ann', 'ben', 'eva', 'ole', 'zoe'];
const ITEMS = ['oar', 'rope', 'lamp', 'compass'];

export class Writers implements AsyncDisposable {
  written = 0;
  #isOver = false;
  readonly #clients: readonly Promise<void>[];

  constructor(members: () => readonly Member[]) {
    this.#clients = CUSTOMERS.map((customer, at) => this.#write(members, customer, at));
  }

  async #write(members: () => readonly Member[], customer: string, first: number): Promise<void> {
    for (let turn = first; !this.#isOver; turn++) {
      const all = members();
      const order = { customer, item: ITEMS[turn % ITEMS.length] as string, count: 1 + (turn % 3) };
      // Without a majority, a write fails after a while. The next one may succeed.
      await all[first % all.length]?.machines.shop.order(order, { timeoutMs: 3000 }).then(
        () => void this.written++,
        () => undefined,
      );
      const pauseMs = 200 + 100 * Math.sin(Date.now() / 9000);
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#clients);
  }
}
