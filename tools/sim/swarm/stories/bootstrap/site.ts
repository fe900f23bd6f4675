// The hosts of a run, their network, and the list with which they are started.
import type { OwnMachines } from '../../../../../src/cluster/index.ts';
import type { LogWrite, MemberId } from '../../../../../src/contracts/index.ts';
import type { NodeStatus } from '../../../../../src/node/index.ts';
import { Random } from '../../../../../src/testkit/simulator/index.ts';
import type { Stop } from '../../history.ts';
import type { LogLine } from '../../world/environment.ts';
import type { HostProcess, OwnParts } from '../../world/host-process.ts';
import { StoryRun } from '../story-run.ts';
import { ListJudge } from './judge.ts';
import { type HostSite, ListedHost } from './listed-host.ts';
import { ELECTION_MS, HEARTBEAT_MS, type ListedPlan, REPLACE_AFTER_MS } from './plan.ts';

const IDS = 'abcdefg';

export class ListedSite extends StoryRun implements HostSite {
  readonly plan: ListedPlan;
  readonly judge: ListJudge;
  readonly draw: Random;
  /** By id: the endpoint that has its address now, if that is not the first one. */
  readonly addresses: Map<MemberId, string> = new Map();
  list: readonly MemberId[] = [];
  /** Set by the mishaps, which aim at such moments. */
  decides: (host: ListedHost) => void = () => undefined;

  constructor(plan: ListedPlan) {
    const node = {
      checkInvariants: true,
      heartbeatMs: HEARTBEAT_MS,
      electionTimeoutMs: [ELECTION_MS, 2 * ELECTION_MS] as const,
      requestTimeoutMs: 2 * ELECTION_MS,
      snapshot: { everyEntries: plan.snapshotEvery, expansionFactor: 0, keepEntries: 3 },
    };
    const member = { node, replaceAfterMs: REPLACE_AFTER_MS };
    super({ seed: plan.seed, size: 0, delayMs: [0, 0], member });
    this.plan = plan;
    this.draw = new Random(plan.seed, 'listed members');
    this.judge = new ListJudge(this);
    this.onStart = (process) => this.#watchKeys(process);
  }

  get hosts(): readonly ListedHost[] {
    return this.world.members as ListedHost[];
  }

  addHost(id: string, address: string): ListedHost {
    const host = new ListedHost(this, id, address);
    this.world.hosts.set(id, host);
    return host;
  }

  statuses(): ReadonlyMap<ListedHost, NodeStatus> {
    const own = this.hosts.filter(({ isOtherInstance }) => !isOtherInstance);
    return new Map(own.flatMap((host) => (host.node ? [[host, host.node.status()]] : [])));
  }

  /** The host that leads in the highest term. */
  leader(): ListedHost | undefined {
    const leaders = [...this.statuses()].filter(([, { role }]) => role === 'leader');
    return leaders.sort(([, one], [, other]) => other.term - one.term)[0]?.[0];
  }

  /** Lengthens the list, and returns the new hosts. Running processes keep their old list. */
  lengthen(size: number): readonly ListedHost[] {
    const added = [...IDS.slice(this.list.length, size)].map((id) => this.addHost(id, id));
    this.list = [...IDS.slice(0, size)];
    return added;
  }

  startLater(host: ListedHost, meanMs: number = this.plan.downMs): void {
    this.world.clock.after(this.draw.exponential(meanMs), () => host.start());
  }

  resolve(id: MemberId): string {
    return this.addresses.get(id) ?? id;
  }

  wrote(host: ListedHost, batch: LogWrite): void {
    if (!host.isOtherInstance) this.judge.wrote(host, batch);
  }

  /** A first member whose id has another store stops once. After a restart it waits. */
  protected override expects({ code, outcome }: Stop): boolean {
    return code === 'ERR_IDENTITY_TAKEN' && outcome === 'not-applied';
  }

  protected machinesOf(): OwnMachines {
    return {};
  }

  protected override partsOf(process: HostProcess): OwnParts {
    return (process.host as ListedHost).partsFor(process);
  }

  /** A member logs that it bootstraps, joins, adds or replaces. */
  protected logged({ host: id, level, message }: LogLine): void {
    const host = this.world.hosts.get(id) as ListedHost;
    if (level !== 'info') host.warnings.push(message);
    this.decides(host);
  }

  #watchKeys(process: HostProcess): void {
    const [host, keys] = [process.host as ListedHost, process.backend?.member.keys];
    if (keys === undefined || host.isOtherInstance) return;
    const apply = keys.apply.bind(keys);
    keys.apply = (command, context) => {
      this.judge.applied(host, context.index, command);
      return apply(command, context);
    };
  }
}
