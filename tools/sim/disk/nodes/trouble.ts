// Injects faults of members, links and disks, as the plan says, until the calm begins.
import { type Content, type DiskCall, systemError } from '../../../../src/testkit/disk/index.ts';
import { Random } from '../../../../src/testkit/simulator/index.ts';
import type { Cluster } from './cluster.ts';
import { damage } from './damage.ts';
import type { Member } from './member.ts';

const SYNCS: readonly DiskCall['name'][] = ['sync', 'syncFolder', 'put'];
const WRITES: readonly DiskCall['name'][] = [...SYNCS, 'write'];
/** The faults of a disk call. The plan has the share of each. */
const KINDS = ['kill', 'power', 'slow', 'failure', 'full'] as const;
/** These calls are rare, so they get more faults. */
const AIMED: readonly DiskCall['name'][] = ['rename', 'remove', 'syncFolder'];

export class Trouble {
  readonly #cluster: Cluster;
  readonly #draw: Random;
  /** Older contents of each member's disk. */
  readonly #older = new WeakMap<Member['disk'], Map<string, Content>>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#draw = new Random(cluster.plan.seed, 'trouble');
  }

  start(): void {
    const { disk, network, process } = this.#cluster.plan;
    this.#repeat(network.cutRate, () => this.#cut());
    this.#repeat(process.killRate, () => this.#end(false));
    this.#repeat(process.powerRate, () => this.#end(true));
    this.#repeat(process.blackoutRate, () => {
      for (const member of this.#cluster.members) this.#cluster.end(member, true, 'blackout');
    });
    this.#repeat(disk.damageRate, () => void this.#damage());
  }

  /** Decides what happens to a disk call of a member. */
  look(member: Member, call: DiskCall, when: 'begin' | 'end'): Promise<void> | undefined {
    if (this.#cluster.isCalm) return undefined;
    const { disk } = this.#cluster.plan;
    let at = this.#draw.unit() / (AIMED.includes(call.name) ? 10 : 1);
    for (const kind of KINDS) {
      at -= disk[kind];
      if (at < 0) return this.#strike(member, call, when, kind);
    }
    const takesTime = disk.syncMs > 0 && SYNCS.includes(call.name);
    return takesTime ? this.#cluster.sleep(this.#draw.exponential(disk.syncMs / 2)) : undefined;
  }

  #strike(
    member: Member,
    call: DiskCall,
    when: 'begin' | 'end',
    kind: (typeof KINDS)[number],
  ): Promise<void> | undefined {
    if (kind === 'slow')
      return this.#cluster.sleep(this.#draw.exponential(this.#cluster.plan.disk.slowMs));
    if (kind === 'kill' || kind === 'power') {
      this.#cluster.end(member, kind === 'power', `${when} of ${call.name}`);
    } else if (WRITES.includes(call.name)) {
      if (kind === 'full') throw systemError('ENOSPC', 'no space left on device', call.path);
      this.#fail(member, call);
    }
    return undefined;
  }

  /** After a failed sync, a file may be complete or not. */
  #fail(member: Member, call: DiskCall): void {
    if (call.name.startsWith('sync')) {
      if (!this.#cluster.canHurt(member)) return;
      member.isHurt = true;
    }
    this.#cluster.say('fails', member.id, call.name);
    throw systemError('EIO', 'i/o error', call.path);
  }

  #repeat(rate: number, happen: () => void): void {
    if (rate === 0) return;
    this.#cluster.clock.after(this.#draw.exponential(1000 / rate), () => {
      if (this.#cluster.isCalm) return;
      happen();
      this.#repeat(rate, happen);
    });
  }

  #cut(): void {
    const { clock, members, network, plan } = this.#cluster;
    const { id } = this.#draw.pick(members);
    network.isolate(id);
    clock.after(this.#draw.exponential(4 * plan.electionMinMs), () => network.heal(id));
  }

  #end(cutsPower: boolean): void {
    const member = this.#draw.pick(this.#cluster.members);
    if (this.#draw.chance(this.#cluster.plan.process.orderly)) void this.#cluster.close(member);
    else this.#cluster.end(member, cutsPower, cutsPower ? 'power' : 'killed');
  }

  /**
   * Damages a member that was closed and is down: only then can a store notice everything that is
   * missing.
   */
  async #damage(): Promise<void> {
    const member = this.#draw.pick(this.#cluster.members);
    if (member.isHurt || !this.#cluster.canHurt(member) || member.node === undefined) return;
    const { disk } = member;
    const older = this.#older.get(disk) ?? new Map<string, Content>();
    this.#older.set(disk, older);
    member.isHurt = true;
    await this.#cluster.close(member);
    if (member.disk !== disk || member.isUp || this.#cluster.isCalm) return;
    const done = damage(disk, older, this.#draw);
    for (const path of disk.paths) older.set(path, disk.get(path) ?? []);
    if (done === undefined) member.isHurt = false;
    else this.#cluster.say('damaged', member.id, done);
  }
}
