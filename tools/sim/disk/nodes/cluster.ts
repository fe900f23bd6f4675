// The members of a run, what they share, and how they end and restart.
import type { CoxswainError } from '../../../../src/errors.ts';
import { MemoryNetwork } from '../../../../src/memory/index.ts';
import type { DiskCall } from '../../../../src/testkit/disk/index.ts';
import { ManualClock } from '../../../../src/testkit/manual-clock.ts';
import { Random } from '../../../../src/testkit/simulator/index.ts';
import { Member, type Node } from './member.ts';
import type { NodesPlan } from './plan.ts';
import { type NodesLine, Referee } from './referee.ts';

export interface ClusterHooks {
  /** A member calls its disk. */
  called(member: Member, call: DiskCall, when: 'begin' | 'end'): Promise<void> | undefined;
  /** A process did not start, or stopped by itself. */
  stopped(member: Member, error: CoxswainError): void;
  said(line: NodesLine): void;
}

export class Cluster {
  readonly plan: NodesPlan;
  readonly clock: ManualClock = new ManualClock();
  readonly network: MemoryNetwork;
  readonly referee: Referee;
  readonly members: readonly Member[];
  /** Ends the faults and the clients. */
  isCalm = true;
  readonly #hooks: ClusterHooks;
  readonly #draw: Random;

  constructor(plan: NodesPlan, hooks: ClusterHooks) {
    const { clock } = this;
    const referee = new Referee(() => clock.now(), plan.keys);
    this.plan = plan;
    this.referee = referee;
    this.#hooks = hooks;
    this.#draw = new Random(plan.seed, 'restarts');
    this.network = new MemoryNetwork({ clock, seed: plan.seed });
    this.members = [...'abcde'].slice(0, plan.members).map((id) => {
      const { network } = this;
      const parts = { id, plan, clock, network, referee };
      const member: Member = new Member({
        ...parts,
        hook: (call, when) => hooks.called(member, call, when),
        stopped: (error) => hooks.stopped(member, error),
      });
      return member;
    });
  }

  /** The running nodes. */
  get nodes(): readonly Node[] {
    return this.members.flatMap(({ node }) => node ?? []);
  }

  get leader(): Node | undefined {
    const all = this.nodes.map((node) => ({ node, at: node.status() }));
    const highest = Math.max(...all.map(({ at }) => at.term));
    return all.find(({ at }) => at.role === 'leader' && at.term === highest)?.node;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(ms, resolve));
  }

  say(what: string, member: string, detail?: string): void {
    this.#hooks.said({ atMs: this.clock.now(), what, member, detail });
  }

  /** Does a fault of this disk leave a majority without damage? */
  canHurt(member: Member): boolean {
    const others = this.members.filter((other) => other.isHurt && other !== member).length;
    return !member.isReplaced && others < Math.floor((this.members.length - 1) / 2);
  }

  /** Ends the process of a member at once, and starts another one some time later. */
  end(member: Member, cutsPower: boolean, why: string): void {
    if (!member.isUp) return;
    member.end(cutsPower);
    this.say('ends', member.id, why);
    this.startLater(member);
  }

  async close(member: Member): Promise<void> {
    if (member.node === undefined) return;
    this.say('closes', member.id);
    await member.close();
    this.startLater(member);
  }

  startLater(member: Member): void {
    this.clock.after(this.#draw.exponential(this.plan.process.downMs), () => {
      if (member.isUp || member.isGivenUp) return;
      this.say('starts', member.id);
      void member.start();
    });
  }
}
