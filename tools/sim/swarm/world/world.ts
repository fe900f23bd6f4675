// The hosts of one run, in their environment.
import type { Plan } from '../plans/plan.ts';
import { Environment, type WorldSetup } from './environment.ts';
import { type Application, Host } from './host.ts';

export class World extends Environment {
  readonly application: Application;
  readonly hosts = new Map<string, Host>();

  constructor(plan: Plan, application: Application, setup: WorldSetup = {}) {
    super(plan, setup);
    this.application = application;
    for (const id of this.deployment.memberIds) this.hosts.set(id, new Host(this, id, true));
    const { workerIds = this.has('workers') ? ['w'] : [] } = setup;
    for (const id of workerIds) this.hosts.set(id, new Host(this, id, false));
  }

  /** The hosts of all members and workers. */
  get everyone(): Host[] {
    return [...this.hosts.values()].filter(({ standing }) => standing !== 'removed');
  }

  get members(): Host[] {
    return this.everyone.filter(({ isMember }) => isMember);
  }

  /** The member that leads in the highest term. */
  get leader(): Host | undefined {
    const leaders = this.members.flatMap((host) => {
      const status = host.node?.status();
      return status?.role === 'leader' ? { host, term: status.term } : [];
    });
    return leaders.sort((one, other) => other.term - one.term)[0]?.host;
  }
}
