// The processes of an upgrade, and what an operator does with them. The site eu has the members a,
// b and c, and the workers. The site us has the member u.
import { join } from 'node:path';
import { Harness } from '../processes/harness.ts';
import type { ServiceProcess } from '../processes/service-process.ts';
import type { Build } from './builds.ts';
import type { Site } from './journal.ts';
import type { MemberSettings, MemberStatus, ProcessSettings, Request } from './messages.ts';

export const MEMBERS = ['a', 'b', 'c', 'u'] as const;
export type MemberId = (typeof MEMBERS)[number];

export type Stop = 'stop' | 'kill';

export type UpgradedProcess = ServiceProcess<ProcessSettings, Request>;

const WAIT_MS = 60_000;

export const siteOf = (id: MemberId): Site => (id === 'u' ? 'us' : 'eu');

export class Deployment extends Harness<ProcessSettings, Request> {
  readonly members = new Map<MemberId, UpgradedProcess>();
  readonly workers: UpgradedProcess[] = [];

  constructor(folder: string) {
    const script = new URL('service-worker.ts', import.meta.url);
    super(folder, { script, members: MEMBERS, waitMs: WAIT_MS });
  }

  /** Starts the process, and does not wait for it. */
  launch(id: MemberId, build: Build): UpgradedProcess {
    const site = siteOf(id);
    const other = site === 'eu' ? 'us' : 'eu';
    const launched = this.#fork(id, build, site, {
      id,
      data: join(this.folder, id),
      members: this.listOf(membersOf(site)),
      http: this.httpOf(id),
      peer: { site: other, addresses: this.urlsOf(membersOf(other)) },
      secret: this.secret,
    });
    this.members.set(id, launched);
    return launched;
  }

  async start(id: MemberId, build: Build): Promise<void> {
    const member = this.launch(id, build);
    await this.untilStatus(id, 'become ready', ({ isReady }) => isReady);
    await member.ask({ type: 'start-load' });
  }

  /** `kill` is `kill -9`: the member neither hands over nor takes a last snapshot. */
  async stop(id: MemberId, how: Stop = 'stop'): Promise<void> {
    await this.members.get(id)?.[how]();
    this.members.delete(id);
  }

  async startWorker(build: Build): Promise<void> {
    const worker = this.#fork('worker', build, 'eu', undefined);
    this.workers.push(worker);
    await worker.ask({ type: 'start-load' });
  }

  async stopWorkers(): Promise<void> {
    await Promise.all(this.workers.splice(0).map((worker) => worker.stop()));
  }

  makeLeader(to: MemberId): Promise<void> {
    return this.untilStatus(to, 'become the leader', async ({ leader }) => {
      if (leader !== to) await this.members.get(leader as MemberId)?.ask({ type: 'transfer', to });
      return leader === to;
    });
  }

  /** Polls the status of a member. A failed request is repeated, unless the process has ended. */
  async untilStatus(
    id: MemberId,
    what: string,
    holds: (status: MemberStatus) => boolean | Promise<boolean>,
  ): Promise<void> {
    const member = this.members.get(id) as UpgradedProcess;
    await this.until(`${member.settings.name} did not ${what}`, async () => {
      const status = await member.ask<MemberStatus>({ type: 'status' });
      if (!(await holds(status))) throw new Error(JSON.stringify(status));
    });
  }

  #fork(role: string, build: Build, site: Site, member: MemberSettings | undefined) {
    const name = this.nameFor(`${role}-${build.age}`);
    return this.fork({ name, build, site, member, urls: this.urlsOf(membersOf(site)) });
  }
}

function membersOf(site: Site): readonly MemberId[] {
  return MEMBERS.filter((id) => siteOf(id) === site);
}
