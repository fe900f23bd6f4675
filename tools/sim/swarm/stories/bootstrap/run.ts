// Runs members that are started from a list: mishaps for a while, and then an operator who only
// stops duplicates and does what the log says. In the end every listed member must vote.
import { KvClient, type KvProposer } from '../../../../../src/kv/index.ts';
import type { StoryReport } from '../../../story-command.ts';
import type { ListedHost } from './listed-host.ts';
import { Mishaps } from './mishaps.ts';
import { HEARTBEAT_MS, type ListedPlan, REPLACE_AFTER_MS } from './plan.ts';
import { ListedSite } from './site.ts';

const NAMESPACE = 'writes';
const WRITE_EVERY_MS = 300;
/** The log of a twin has to outgrow the real one. */
const TWIN_WRITE_EVERY_MS = 20;
const HEALING_MS = 10 * REPLACE_AFTER_MS;

export function simulateListed(plan: ListedPlan): Promise<StoryReport> {
  const site = new ListedSite(plan);
  return site.report(async () => site.count('checked', await new ListedRun(site).toTheEnd()));
}

class ListedRun {
  readonly #site: ListedSite;
  #writes = 0;
  #isWriting = true;

  constructor(site: ListedSite) {
    this.#site = site;
  }

  /** Resolves with the number of writes that were checked. */
  async toTheEnd(): Promise<number> {
    const site = this.#site;
    const { judge, plan } = site;
    const mishaps = new Mishaps(site);
    for (const host of site.lengthen(plan.sizes[0] as number)) site.startLater(host, 300);
    this.#write();
    if (!plan.isEarly && !(await this.#until(() => judge.config !== undefined, HEALING_MS))) {
      site.alarm('the first members found no cluster');
    }
    mishaps.start();
    await this.#until(() => false, plan.durationMs);
    mishaps.stop();
    this.#isWriting = false;
    this.#tidyUp();
    if (await this.#until(() => this.#followAdvice() && this.#isWhole(), HEALING_MS)) {
      if (plan.hasTwin) await this.#loseAllStores();
      return this.#checkWrites();
    }
    if (site.isBroken) return 0;
    if (judge.config === undefined) site.say('never began');
    else if (plan.isReckless) site.say('waits for lost stores');
    else site.alarm(`not every listed member votes: ${this.#describe()}`);
    return 0;
  }

  #write(): void {
    const { draw, hosts, judge, world } = this.#site;
    if (!this.#isWriting) return;
    const { isOtherInstance, node } = draw.pick(hosts);
    const proposer = node as KvProposer | undefined;
    const key = `${isOtherInstance ? 'twin' : 'key'}-${this.#writes++}`;
    if (proposer !== undefined) {
      const written = new KvClient<number>({ proposer, namespace: NAMESPACE }).set(key, 1);
      written.then(
        () => isOtherInstance || judge.confirmed.push(key),
        () => undefined,
      );
    }
    world.clock.after(
      draw.exponential(isOtherInstance ? TWIN_WRITE_EVERY_MS : WRITE_EVERY_MS),
      () => this.#write(),
    );
  }

  /**
   * All hosts start without their disks, and create the cluster again with the lists that it had.
   * The disks come back one by one, while writes go on.
   */
  async #loseAllStores(): Promise<void> {
    const site = this.#site;
    const { draw, hosts, list, plan } = site;
    const isWhole = (some: readonly ListedHost[]) => () =>
      some.every(({ hasBirth, node }) => hasBirth && node?.status().voters.length === some.length);
    if (!(await this.#until(isWhole(hosts), HEALING_MS)))
      return site.alarm('a birth id is missing');
    site.say('all stores are missing');
    for (const host of hosts) host.unmount();
    this.#isWriting = true;
    this.#write();
    for (const size of new Set([plan.sizes[0] as number, list.length])) {
      const some = hosts.filter(({ member }) => list.indexOf(member) < size);
      site.list = list.slice(0, size);
      for (const host of some) host.kill();
      for (const host of some) host.start();
      if (!(await this.#until(isWhole(some), HEALING_MS))) return site.alarm('no twin begins');
    }
    for (const host of draw.shuffle(hosts)) {
      // Another leader may have a store that joined later.
      draw
        .pick(hosts)
        .node?.transferLeadership()
        .catch(() => undefined);
      await this.#until(() => false, draw.exponential(REPLACE_AFTER_MS));
      site.say('gets its disk back', host.id);
      host.mount();
      host.start();
    }
    this.#isWriting = false;
    if (await this.#until(() => this.#isWhole(), HEALING_MS)) return;
    site.alarm(`the old stores do not come together again: ${this.#describe()}`);
  }

  /** Stops one of two processes under an id, and starts all others with the latest list. */
  #tidyUp(): void {
    const site = this.#site;
    site.say('calm');
    const hosts = site.draw.shuffle(site.hosts);
    const kept = site.list.map(
      (id) => hosts.find((host) => host.member === id && host.address === id) as ListedHost,
    );
    for (const host of hosts) {
      const isKept = kept.includes(host);
      if (!isKept || host.list !== site.list) host.kill();
      if (isKept) site.addresses.set(host.member, host.id);
      else host.standing = 'removed';
      host.start();
    }
  }

  /** Empties the folder of a process when the leader's log says so. */
  #followAdvice(): true {
    const site = this.#site;
    for (const warning of site.leader()?.warnings.splice(0) ?? []) {
      const [, id] =
        /^(\w) answers with a store that this cluster does not use/.exec(warning) ?? [];
      const host = site.hosts.find((one) => one.member === id);
      if (host === undefined || site.judge.votes(host)) continue;
      site.say('is emptied', host.id);
      host.loseDisk();
      host.start();
    }
    return true;
  }

  #isWhole(): boolean {
    const { hosts, judge } = this.#site;
    const last = this.#site.leader()?.node?.status().last;
    return hosts.every((host) => judge.votes(host) && host.node?.status().applied === last && last);
  }

  #checkWrites(): number {
    const { hosts, judge } = this.#site;
    for (const { id, process } of hosts) {
      const lacks = (key: string) =>
        process?.backend?.member.keys.query({ type: 'get', namespace: NAMESPACE, key })
          .versions[0] === undefined;
      const lost = judge.confirmed.find(lacks);
      const query = { type: 'list', namespace: NAMESPACE, prefix: 'twin', limit: 1 } as const;
      const twins = process?.backend?.member.keys.query(query);
      if (twins?.versions.length) this.#site.alarm(`${id} has a write from a twin cluster`);
      if (lost !== undefined) this.#site.alarm(`a confirmed write is lost: ${id} lacks ${lost}`);
    }
    return judge.confirmed.length;
  }

  #describe(): string {
    const { hosts, judge } = this.#site;
    const describe = (host: ListedHost) =>
      `${host.id} is ${host.node?.status().role ?? 'without a node'}` +
      `${judge.votes(host) ? '' : ' without a vote'}`;
    return hosts.map(describe).join(', ');
  }

  /** Resolves to false if the time is over, or a rule is broken. */
  #until(isSo: () => boolean, limitMs: number): Promise<boolean> {
    const site = this.#site;
    const look = () => {
      site.judge.look(site.statuses());
      return isSo();
    };
    return site.watch(look, limitMs, HEARTBEAT_MS);
  }
}
