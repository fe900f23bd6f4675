// Runs members that are started from a list: mishaps for a while, and then an operator who only
// stops duplicates and does what the log says. In the end every listed member must vote.
import { KvClient } from '../../../src/kv/index.ts';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import type { BrokenRule, NodesLine } from '../disk/nodes/index.ts';
import type { Host } from './host.ts';
import { Mishaps } from './mishaps.ts';
import { HEARTBEAT_MS, type ListedPlan, REPLACE_AFTER_MS } from './plan.ts';
import { ListedSite } from './site.ts';

const NAMESPACE = 'writes';
const WRITE_EVERY_MS = 300;
/** The log of a twin has to outgrow the real one. */
const TWIN_WRITE_EVERY_MS = 20;
const HEALING_MS = 10 * REPLACE_AFTER_MS;

export interface ListedReport {
  readonly plan: ListedPlan;
  readonly broken: BrokenRule | undefined;
  readonly simulatedMs: number;
  /** The number of confirmed writes that every member had in the end. */
  readonly checked: number;
  /** How often each kind of line was in the trace. */
  readonly counts: ReadonlyMap<string, number>;
}

export async function simulateListed(
  plan: ListedPlan,
  trace?: (line: NodesLine) => void,
): Promise<ListedReport> {
  await loadChecksum();
  const counts = new Map<string, number>();
  const site = new ListedSite(plan, (line) => {
    counts.set(line.what, (counts.get(line.what) ?? 0) + 1);
    trace?.(line);
  });
  const checked = await new ListedRun(site).toTheEnd();
  for (const host of site.hosts) host.end(false);
  return { plan, broken: site.judge.broken, simulatedMs: site.clock.now(), checked, counts };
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
      judge.fail('the first members found no cluster');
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
    if (judge.broken !== undefined) return 0;
    if (judge.config === undefined) site.say('never began', '');
    else if (plan.isReckless) site.say('waits for lost stores', '');
    else judge.fail(`not every listed member votes: ${this.#describe()}`);
    return 0;
  }

  #write(): void {
    const { clock, draw, hosts, judge } = this.#site;
    if (!this.#isWriting) return;
    const { isOtherInstance, node: proposer } = draw.pick(hosts);
    const key = `${isOtherInstance ? 'twin' : 'key'}-${this.#writes++}`;
    if (proposer !== undefined) {
      const written = new KvClient<number>({ proposer, namespace: NAMESPACE }).set(key, 1);
      written.then(
        () => isOtherInstance || judge.confirmed.push(key),
        () => undefined,
      );
    }
    clock.after(draw.exponential(isOtherInstance ? TWIN_WRITE_EVERY_MS : WRITE_EVERY_MS), () =>
      this.#write(),
    );
  }

  /**
   * All hosts start without their disks, and create the cluster again with the lists that it had.
   * The disks come back one by one, while writes go on.
   */
  async #loseAllStores(): Promise<void> {
    const site = this.#site;
    const { draw, hosts, judge, list, plan } = site;
    const isWhole = (some: readonly Host[]) => () =>
      some.every(({ hasBirth, node }) => hasBirth && node?.status().voters.length === some.length);
    if (!(await this.#until(isWhole(hosts), HEALING_MS)))
      return judge.fail('a birth id is missing');
    site.say('all stores are missing', '');
    for (const host of hosts) host.unmount();
    this.#isWriting = true;
    this.#write();
    for (const size of new Set([plan.sizes[0] as number, list.length])) {
      const some = hosts.slice(0, size);
      site.list = list.slice(0, size);
      for (const host of some) host.end(false);
      for (const host of some) host.start();
      if (!(await this.#until(isWhole(some), HEALING_MS))) return judge.fail('no twin begins');
    }
    for (const host of draw.shuffle(hosts)) {
      // Another leader may have a store that joined later.
      draw
        .pick(hosts)
        .node?.transferLeadership()
        .catch(() => undefined);
      await this.#until(() => false, draw.exponential(REPLACE_AFTER_MS));
      site.say('gets its disk back', host.endpoint);
      host.mount();
      host.start();
    }
    this.#isWriting = false;
    if (await this.#until(() => this.#isWhole(), HEALING_MS)) return;
    judge.fail(`the old stores do not come together again: ${this.#describe()}`);
  }

  /** Stops one of two processes under an id, and starts all others with the latest list. */
  #tidyUp(): void {
    const site = this.#site;
    site.say('calm', '');
    const hosts = site.draw.shuffle(site.hosts);
    const kept = site.list.map(
      (id) => hosts.find((host) => host.id === id && host.address === id) as Host,
    );
    for (const host of hosts) {
      host.isRetired = !kept.includes(host);
      if (host.isRetired || host.process?.list !== site.list) host.end(false);
      if (!host.isRetired) site.addresses.set(host.id, host.endpoint);
      host.start();
    }
    site.hosts = kept;
  }

  /** Empties the folder of a process when the leader's log says so. */
  #followAdvice(): true {
    const site = this.#site;
    for (const warning of site.leader()?.warnings.splice(0) ?? []) {
      const [, id] =
        /^(\w) answers with a store that this cluster does not use/.exec(warning) ?? [];
      const host = site.hosts.find((one) => one.id === id);
      if (host === undefined || site.judge.votes(host)) continue;
      site.say('is emptied', host.endpoint);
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
    for (const { endpoint, process } of hosts) {
      const lacks = (key: string) =>
        process?.machine?.query({ type: 'get', namespace: NAMESPACE, key }).versions[0] ===
        undefined;
      const lost = judge.confirmed.find(lacks);
      const query = { type: 'list', namespace: NAMESPACE, prefix: 'twin', limit: 1 } as const;
      const twins = process?.machine?.query(query);
      if (twins?.versions.length) judge.fail(`${endpoint} has a write from a twin cluster`);
      if (lost !== undefined) judge.fail(`a confirmed write is lost: ${endpoint} lacks ${lost}`);
    }
    return judge.confirmed.length;
  }

  #describe(): string {
    const { hosts, judge } = this.#site;
    const describe = (host: Host) =>
      `${host.endpoint} is ${host.node?.status().role ?? 'without a node'}` +
      `${judge.votes(host) ? '' : ' without a vote'}`;
    return hosts.map(describe).join(', ');
  }

  /** Resolves to false if the time is over, or a rule is broken. */
  async #until(isSo: () => boolean, limitMs: number): Promise<boolean> {
    const { clock, judge } = this.#site;
    for (const endMs = clock.now() + limitMs; clock.now() < endMs && judge.broken === undefined; ) {
      // The clock gives up when members answer each other without end.
      await clock.advance(HEARTBEAT_MS).catch((error) => judge.fail(String(error)));
      judge.look(this.#site.statuses());
      if (isSo()) return judge.broken === undefined;
    }
    return false;
  }
}
