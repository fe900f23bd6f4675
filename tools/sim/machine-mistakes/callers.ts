// The application of a run: it calls both machines, writes keys and holds a lock, all the time.

import type { CoxswainError } from '../../../src/errors.ts';
import {
  isWithheld,
  type MachineCall,
  type MachineReply,
  RETURNED,
} from '../../../src/machines/defined/index.ts';
import type { MemberProcess } from './process.ts';
import { type AuthorsSite, ELECTION_MS } from './site.ts';

/** A call may fail if a member was away this shortly before it began. */
const AFTERMATH_MS = 5 * ELECTION_MS;

export class Callers {
  /** The numbers of the calls that were confirmed. */
  readonly confirmed: Record<'keys' | 'ledger' | 'shop', number[]> = {
    keys: [],
    ledger: [],
    shop: [],
  };
  /** The orders that were said not to be applied. */
  readonly refused: number[] = [];
  readonly #site: AuthorsSite;
  #isCalling = true;
  #count = 0;

  constructor(site: AuthorsSite) {
    this.#site = site;
  }

  start(): void {
    const { draw, plan, processes, world } = this.#site;
    if (!this.#isCalling) return;
    const ready = processes.filter(({ member }) => {
      return member.proposer.isPrepared && member.machine.find('shop') !== undefined;
    });
    if (ready.length > 0) {
      this.#order(draw.pick(ready));
      this.#innocently(draw.pick(ready), draw.pick(['keys', 'ledger', 'lock'] as const));
    }
    world.clock.after(draw.exponential(plan.callEveryMs), () => this.start());
  }

  stop(): void {
    this.#isCalling = false;
  }

  /** Resolves with true if the command has returned. */
  async call(process: MemberProcess, machine: string, call: MachineCall): Promise<boolean> {
    const { result } = await process.member.proposer.propose({ type: 'machine', machine, call });
    if (isWithheld(result)) this.#site.say('an order fails without a result', process.id);
    return (result as MachineReply)[0] === RETURNED;
  }

  #order(process: MemberProcess): void {
    const { draw, plan } = this.#site;
    const id = ++this.#count;
    if (draw.chance(0.2)) {
      const call = ['points', 0, undefined] as const;
      process.member.proposer
        .read({ type: 'machine', machine: 'shop', call })
        .catch(({ code }: CoxswainError) =>
          this.#site.say(`a query fails with ${code}`, process.id),
        );
      return;
    }
    const hasBonus = plan.mistake === 'adds a command' && process.release !== 'first';
    this.call(process, 'shop', [hasBonus && draw.chance(0.5) ? 'bonus' : 'order', 1, id]).then(
      (isDone) => isDone && this.confirmed.shop.push(id),
      ({ code, outcome }: CoxswainError) => {
        this.#site.say(`an order fails with ${code}`, process.id);
        if (outcome === 'not-applied') this.refused.push(id);
      },
    );
  }

  /** Such a call has nothing to do with the faulty machine, so it must not fail because of it. */
  #innocently(process: MemberProcess, what: 'keys' | 'ledger' | 'lock'): void {
    const site = this.#site;
    const [id, begunMs] = [++this.#count, site.world.now];
    const { keys, locks } = process.cluster;
    const work = async () => {
      if (what === 'keys') await keys('app').set(`${id}`, id);
      else if (what === 'lock') {
        await (await locks.acquire(`lock ${id}`, { waitMs: 5000 })).release();
      } else if (!(await this.call(process, 'ledger', ['book', 1, id]))) throw new Error('refused');
      if (what !== 'lock') this.confirmed[what].push(id);
    };
    work().catch((error: Error) => {
      if (process.ended.aborted || site.disturbedMs + AFTERMATH_MS > begunMs) return;
      site.alarm(
        `a call of the ${what} on ${process.id} has noticed the mistake: ${error.message}`,
      );
    });
  }
}
