// What happens to the hosts of a run: longer lists, crashes, cut links, lost disks, and second
// processes under an id.
import type { ListedHost } from './listed-host.ts';
import type { ListedPlan } from './plan.ts';
import type { ListedSite } from './site.ts';

export class Mishaps {
  readonly #site: ListedSite;
  #isOver = false;
  #wasSparedEarly = false;

  constructor(site: ListedSite) {
    this.#site = site;
  }

  start(): void {
    const { draw, plan } = this.#site;
    const { clock, network } = this.#site.world;
    Object.assign(network, { drop: plan.drop, delayMs: [0, plan.delayMs] });
    const times = plan.sizes.slice(1).map(() => (draw.unit() * plan.durationMs) / 2);
    for (const [at, ms] of times.sort((a, b) => a - b).entries()) {
      clock.after(ms, () => this.#grow(plan.sizes[at + 1] as number));
    }
    this.#site.decides = (host) => this.#aimAt(host);
    this.#repeat('kill', () => this.#kill(draw.pick(this.#site.hosts)));
    this.#repeat('cut', () => this.#cut());
    this.#repeat('lose', () => this.#lose());
    this.#repeat('duplicate', () => this.#duplicate());
    this.#repeat('reroute', () => this.#reroute());
  }

  stop(): void {
    this.#isOver = true;
    Object.assign(this.#site.world.network, { drop: 0, delayMs: [0, 0] });
    this.#site.world.network.heal();
  }

  #repeat(name: keyof ListedPlan['rates'], strike: () => void): void {
    const { draw, plan } = this.#site;
    const { clock } = this.#site.world;
    if (plan.rates[name] === 0) return;
    clock.after(draw.exponential(1000 / plan.rates[name]), () => {
      if (this.#isOver) return;
      strike();
      this.#repeat(name, strike);
    });
  }

  /** The old members get the new list at their next restart, and may be down when it comes. */
  #grow(size: number): void {
    const site = this.#site;
    const { draw, hosts, plan } = site;
    const { clock } = site.world;
    site.say('grows', String(size));
    for (const host of site.lengthen(size)) site.startLater(host, plan.downMs / 4);
    for (const host of hosts) {
      clock.after(draw.chance(0.3) ? 0 : draw.exponential(plan.downMs), () => {
        if (!this.#isOver && host.list !== site.list) this.#kill(host);
      });
    }
  }

  /** Strikes just after a decision, while it is being carried out. */
  #aimAt(host: ListedHost): void {
    const { draw, plan } = this.#site;
    const { clock } = this.#site.world;
    if (!draw.chance(plan.aimed)) return;
    const strike = draw.pick([
      () => this.#kill(host),
      () => this.#reroute(),
      () => this.#reroute(),
      () => this.#lose(),
    ]);
    clock.after(draw.pick([0, 5, 30]) * draw.unit(), () => this.#isOver || strike());
  }

  #kill(host: ListedHost): void {
    if (host.process === undefined) return;
    this.#site.say('ends', host.id);
    if (this.#site.draw.chance(0.5)) host.cutPower(this.#site.draw);
    else host.kill();
    this.#site.startLater(host);
  }

  /** Parts some hosts from all others for a while. */
  #cut(): void {
    const { draw, hosts, plan } = this.#site;
    const { clock, network } = this.#site.world;
    const endpoints = draw.shuffle(hosts.map(({ id }) => id));
    const few = endpoints.splice(0, draw.integer(1, Math.ceil(endpoints.length / 2)));
    this.#site.say('cut', few.join());
    for (const one of few) for (const other of endpoints) network.cut(one, other);
    clock.after(draw.exponential(plan.downMs), () => {
      for (const one of few) network.heal(one);
    });
  }

  #lose(): void {
    const site = this.#site;
    const host = site.draw.pick(site.hosts);
    if (!this.#canSpare(host)) return;
    site.say('loses its disk', host.id);
    host.loseDisk();
    site.startLater(host, site.plan.downMs / 4);
  }

  /** Starts a second process under an id: behind the same address, or with one of its own. */
  #duplicate(): void {
    const site = this.#site;
    const first = site.draw.pick(site.hosts);
    if (site.hosts.length > site.list.length || !this.#canSpare(first)) return;
    const endpoint = `${first.member}2`;
    const isBehindSame = site.draw.chance(0.8);
    const second = site.addHost(endpoint, isBehindSame ? first.member : endpoint);
    site.say('duplicate', endpoint);
    second.start();
  }

  /** An address leads to the other process from now on, and sometimes one of the two ends. */
  #reroute(): void {
    const site = this.#site;
    const { addresses, draw, hosts } = site;
    const twins = hosts.filter((one) =>
      hosts.some((other) => other !== one && other.member === one.member),
    );
    const reachable = twins.filter(({ address, member }) => address === member);
    if (reachable.length === 0) return;
    const chosen = draw.pick(reachable);
    site.say('rerouted', chosen.id);
    site.judge.rerouted(chosen.member);
    addresses.set(chosen.member, chosen.id);
    for (const host of hosts) if (draw.chance(0.8)) host.transport?.hangUp(chosen.member);
    if (draw.chance(0.3)) this.#kill(draw.pick(twins));
  }

  /**
   * True if a majority remains without this id. A reckless run only keeps one store that has been
   * in the cluster: without any, a new cluster rightly begins. So it does with a list of one.
   */
  #canSpare({ member }: ListedHost): boolean {
    const { hosts, judge, list, plan } = this.#site;
    const isSafe = (host: ListedHost) =>
      host.member !== member &&
      hosts.every((other) => other === host || other.member !== host.member);
    if (judge.config === undefined) {
      return list.length > 2 && hosts.length === list.length && this.#spareOnceBeforeBeginning();
    }
    const sound = hosts.filter((host) => isSafe(host) && judge.votes(host)).length;
    if (plan.isReckless) return sound > 0;
    return sound * 2 > list.length && judge.config.outgoing.length === 0;
  }

  #spareOnceBeforeBeginning(): boolean {
    const isFirst = !this.#wasSparedEarly && this.#site.list.length === this.#site.plan.sizes[0];
    this.#wasSparedEarly = true;
    return isFirst;
  }
}
