// The hosts of a run, their network, and the list with which they are started.
import type { LogWrite, MemberId } from '../../../src/contracts/index.ts';
import type { CoxswainError } from '../../../src/errors.ts';
import { MemoryNetwork } from '../../../src/memory/index.ts';
import type { NodeStatus } from '../../../src/node/index.ts';
import { ManualClock } from '../../../src/testkit/manual-clock.ts';
import { Random } from '../../../src/testkit/simulator/index.ts';
import type { NodesLine } from '../disk/nodes/index.ts';
import { Host, type HostSite } from './host.ts';
import { ListJudge } from './judge.ts';
import type { ListedPlan } from './plan.ts';

const IDS = 'abcdefg';

export class ListedSite implements HostSite {
  readonly plan: ListedPlan;
  readonly clock: ManualClock = new ManualClock();
  readonly network: MemoryNetwork;
  readonly judge: ListJudge;
  readonly draw: Random;
  /** By id: the endpoint that has its address now, if that is not the first one. */
  readonly addresses: Map<MemberId, string> = new Map();
  hosts: readonly Host[] = [];
  list: readonly MemberId[] = [];
  /** Set by the mishaps, which aim at such moments. */
  decides: (host: Host) => void = () => undefined;
  readonly #said: (line: NodesLine) => void;

  constructor(plan: ListedPlan, said: (line: NodesLine) => void) {
    const { clock } = this;
    this.plan = plan;
    this.#said = said;
    this.draw = new Random(plan.seed, 'listed members');
    this.network = new MemoryNetwork({ clock, seed: plan.seed });
    this.judge = new ListJudge(
      () => clock.now(),
      (what, member) => this.say(what, member),
    );
  }

  say(what: string, member: string, detail?: string): void {
    this.#said({ atMs: this.clock.now(), what, member, detail });
  }

  statuses(): ReadonlyMap<Host, NodeStatus> {
    const own = this.hosts.filter(({ isOtherInstance }) => !isOtherInstance);
    return new Map(own.flatMap((host) => (host.node ? [[host, host.node.status()]] : [])));
  }

  /** The host that leads in the highest term. */
  leader(): Host | undefined {
    const leaders = [...this.statuses()].filter(([, { role }]) => role === 'leader');
    return leaders.sort(([, one], [, other]) => other.term - one.term)[0]?.[0];
  }

  /** Lengthens the list, and returns the new hosts. Running processes keep their old list. */
  lengthen(size: number): readonly Host[] {
    const added = [...IDS.slice(this.list.length, size)].map((id) => new Host(this, id, id));
    this.list = [...IDS.slice(0, size)];
    this.hosts = [...this.hosts, ...added];
    return added;
  }

  startLater(host: Host, meanMs: number = this.plan.downMs): void {
    this.clock.after(this.draw.exponential(meanMs), () => {
      if (host.process !== undefined || host.isRetired) return;
      this.say('starts', host.endpoint);
      host.start();
    });
  }

  resolve(id: MemberId): string {
    return this.addresses.get(id) ?? id;
  }

  applied(host: Host, index: number, command: unknown): void {
    if (!host.isOtherInstance) this.judge.applied(host, index, command);
  }

  wrote(host: Host, batch: LogWrite): void {
    if (!host.isOtherInstance) this.judge.wrote(host, batch);
  }

  /** A first member whose id has another store stops once. After a restart it waits. */
  stopped(host: Host, { code, message, outcome }: CoxswainError): void {
    host.end(false);
    this.say('stops', host.endpoint, code);
    if (code === 'ERR_IDENTITY_TAKEN' && outcome === 'not-applied') this.startLater(host);
    else this.judge.fail(`${host.endpoint} stops: ${code}: ${message}`);
  }
}
