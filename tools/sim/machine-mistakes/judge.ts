// Judges a run by the states of the members' machines, and by their logs.
import type { Callers } from './callers.ts';
import { type MemberProcess, stateOf } from './process.ts';
import type { AuthorsSite } from './site.ts';

const SILENCE_MS = 2000;
/** More than the quota, and the commands that are under way when it is reached. */
const MAX_EXTRAS = 30;

export class AuthorsJudge {
  readonly #site: AuthorsSite;
  /** Since when two members have been seen to differ, by their ids. */
  readonly #differing = new Map<string, number>();
  /** How many orders were saved before the faulty release began, and so never meet its code. */
  #saved = 0;
  /** How many other orders a leader with the first release has admitted, by its own quota. */
  #unchecked = 0;

  constructor(site: AuthorsSite) {
    this.#site = site;
  }

  /** No two members may answer differently for long, unless both have logged an error. */
  look(): void {
    const site = this.#site;
    const { plan, processes, world } = site;
    this.#countUnchecked();
    if (!site.isWhole) {
      site.disturbedMs = world.now;
      this.#differing.clear();
      return;
    }
    const views = processes.map((process) => ({ process, ...viewOf(process) }));
    if (views.some(({ hasLeader }) => !hasLeader)) this.#differing.clear();
    for (const [at, one] of views.entries()) {
      const extras = stateOf(one.process, 'shop')?.extras.length ?? 0;
      if (plan.mistake === 'grows without end' && extras > MAX_EXTRAS + this.#unchecked) {
        site.alarm(`the state of ${one.process.id} has grown beyond its quota`);
      }
      for (const other of views.slice(at + 1)) {
        if (one.applied !== other.applied || one.isBusy || other.isBusy) continue;
        const pair = `${one.process.id} and ${other.process.id}`;
        const isEqual = one.text === other.text || !one.answers || !other.answers;
        if (isEqual) this.#differing.delete(pair);
        else this.#differ(pair, [one.process, other.process]);
      }
    }
  }

  /** Says what keeps the members from being equal and sound. Undefined if nothing does. */
  obstacle(): string | undefined {
    const { isWhole, processes } = this.#site;
    if (!isWhole) return 'not all members are ready';
    const views = processes.map((process) => ({ id: process.id, ...viewOf(process) }));
    const silent = views.find(({ answers, isBusy }) => !answers || isBusy);
    if (silent !== undefined) return `${silent.id} gives no results`;
    if (views.some(({ timers }) => timers !== 0)) return 'timers are still pending';
    if (new Set(views.map(({ applied, text }) => `${applied} ${text}`)).size > 1) {
      return 'the members differ';
    }
    return processes.map(({ member }) => member.machine.snapshotObstacle()?.message).find(Boolean);
  }

  /** Every confirmed call is applied once, as its timer is, and no refused one at all. */
  checkCalls({ confirmed, refused }: Callers): void {
    for (const process of this.#site.processes) {
      const fail = (what: string) => this.#site.alarm(`${what} on ${process.id}`);
      const orders = stateOf(process, 'shop')?.orders ?? [];
      for (const [name, ids] of [
        ['shop', orders],
        ['ledger', stateOf(process, 'ledger')],
      ] as const) {
        const applied = new Set(ids);
        const lost = confirmed[name].find((id) => !applied.has(id));
        if (lost !== undefined) fail(`the confirmed call ${lost} of the ${name} is lost`);
        if (applied.size !== ids?.length) fail(`a call of the ${name} was applied twice`);
      }
      const delivered = stateOf(process, 'shop')?.delivered;
      const odd = orders.find((id) => delivered?.get(`${id}`) !== 1);
      if (odd !== undefined) fail(`the timer of order ${odd} has not fired exactly once`);
      if (refused.some((id) => orders.includes(id))) fail('a refused order was applied');
      const lacks = (id: number) =>
        process.member.keys.query({ type: 'get', namespace: 'app', key: `${id}` }).versions
          .length !== 1;
      if (confirmed.keys.some(lacks)) fail('a confirmed key is lost');
    }
  }

  #countUnchecked(): void {
    const { plan, processes } = this.#site;
    const old = processes.filter(({ release }) => release === 'first');
    const leader = old.find(({ member }) => member.node?.status().role === 'leader');
    const orders = leader && stateOf(leader, 'shop')?.orders.length;
    if (orders === undefined) return;
    if (plan.rollouts[0] === 'rolling' && old.length === plan.size) this.#saved = orders;
    this.#unchecked = orders - this.#saved;
  }

  #differ(pair: string, processes: readonly MemberProcess[]): void {
    const site = this.#site;
    const sinceMs = this.#differing.get(pair) ?? site.world.now;
    if (!this.#differing.has(pair)) site.say('differ', pair);
    this.#differing.set(pair, sinceMs);
    const silent = processes.find(({ errors }) => !errors.some((line) => line.includes("'shop'")));
    if (silent === undefined || site.world.now - sinceMs <= SILENCE_MS) return;
    site.alarm(`${pair} have differed since ${sinceMs} ms, and ${silent.id} has logged no error`);
  }
}

function viewOf(process: MemberProcess) {
  const own = process.member.machine.find('shop');
  const { applied, leader } = process.member.node?.status() ?? {};
  const { delivered = [], extras = [], orders, padding, ...rest } = stateOf(process, 'shop') ?? {};
  const shown = [
    rest,
    orders,
    [...delivered],
    padding?.length,
    extras.length,
    `${extras[0]}`.slice(0, 20),
  ];
  return {
    applied,
    hasLeader: leader !== undefined,
    isBusy: own?.isBusy === true,
    timers: own?.machine.pendingTimers,
    answers: own?.may.answer === true,
    text: JSON.stringify(shown),
  };
}
