// Carries questions between the sites of a run. It loses, delays and repeats them.
import type { AskOptions, SyncAnswer, SyncCarrier } from '../../src/contracts/index.ts';
import { CoxswainError } from '../../src/errors.ts';
import type { World } from './world.ts';

export class SimCarrier implements SyncCarrier {
  readonly supports = { maxMessageBytes: 8 * 1024 * 1024 };
  readonly #world: World;
  readonly #site: string;
  #answer: SyncAnswer | undefined;
  #isClosed = false;

  constructor(world: World, site: string) {
    this.#world = world;
    this.#site = site;
  }

  async open(_site: string, answer: SyncAnswer): Promise<void> {
    this.#answer = answer;
  }

  async ask(
    site: string,
    address: string,
    question: Uint8Array,
    { signal, timeoutMs }: AskOptions,
  ): Promise<Uint8Array> {
    const world = this.#world;
    world.count('question');
    this.#checkLength(question);
    return new Promise((resolve, reject) => {
      const fail = (message: string) => {
        reject(new CoxswainError('ERR_TRANSPORT', message, { retryable: true }));
      };
      const cancel = world.clock.after(timeoutMs, () => fail('it took too long'));
      signal.addEventListener('abort', () => fail('nobody waits'), { once: true });
      const deliver = async (isRepeated: boolean) => {
        await world.travel();
        if (world.isLucky(world.plan.loss)) return world.count('question lost');
        const answer = world.sites.get(site)?.carrierAt(address);
        if (answer === undefined) return fail(`${site} is down`);
        const reply = await answer.receive(this.#site, question, signal);
        this.#checkLength(reply);
        await world.travel();
        if (isRepeated) return;
        if (world.isLucky(world.plan.loss)) return world.count('answer lost');
        cancel();
        resolve(reply);
      };
      const settled = (error: unknown) => {
        cancel();
        reject(error);
      };
      deliver(false).catch(settled);
      if (!world.isLucky(0.1)) return;
      world.count('question repeated');
      deliver(true).catch(() => undefined);
    });
  }

  async receive(from: string, question: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    if (this.#answer === undefined || this.#isClosed) {
      throw new CoxswainError('ERR_CLOSED', 'it is closed', { retryable: true });
    }
    return this.#answer(from, question, signal);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
  }

  #checkLength({ length }: Uint8Array): void {
    if (length <= this.supports.maxMessageBytes) return;
    throw new CoxswainError('ERR_COMMAND_TOO_LARGE', `a message has ${length} bytes`);
  }
}
