// The processes of an upgrade, and what an operator does with them. The site eu has the members a,
// b and c, and the workers. The site us has the member u.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { ProcessEnded, ServiceProcess } from '../processes/service-process.ts';
import type { Build } from './builds.ts';
import type { Site } from './journal.ts';
import type { MemberSettings, MemberStatus, ProcessSettings, Request } from './messages.ts';

export const MEMBERS = ['a', 'b', 'c', 'u'] as const;
export type MemberId = (typeof MEMBERS)[number];

export type Stop = 'stop' | 'kill';

export type UpgradedProcess = ServiceProcess<ProcessSettings, Request>;

const WAIT_MS = 60_000;
const POLL_MS = 100;

export const siteOf = (id: MemberId): Site => (id === 'u' ? 'us' : 'eu');

export class Deployment {
  readonly members = new Map<MemberId, UpgradedProcess>();
  readonly workers: UpgradedProcess[] = [];
  readonly #all: UpgradedProcess[] = [];
  readonly #secret = randomBytes(24).toString('hex');
  readonly #program: string;
  readonly #folder: string;
  readonly #addresses: readonly string[];

  /** It needs two addresses for each member. */
  constructor(program: string, folder: string, addresses: readonly string[]) {
    this.#program = program;
    this.#folder = folder;
    this.#addresses = addresses;
  }

  /** Starts the process, and does not wait for it. */
  launch(id: MemberId, build: Build): UpgradedProcess {
    const site = siteOf(id);
    const other = site === 'eu' ? 'us' : 'eu';
    const addressOf = (member: MemberId) => this.#addresses[MEMBERS.indexOf(member)] as string;
    const launched = this.#fork(id, build, site, {
      id,
      data: join(this.#folder, id),
      members: membersOf(site).map((member) => ({ id: member, address: addressOf(member) })),
      http: this.#httpOf(id),
      peer: { site: other, addresses: this.#urlsOf(other) },
      secret: this.#secret,
    });
    this.members.set(id, launched);
    return launched;
  }

  async start(id: MemberId, build: Build): Promise<void> {
    const member = this.launch(id, build);
    await this.until(id, 'become ready', ({ isReady }) => isReady);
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
    return this.until(to, 'become the leader', async ({ leader }) => {
      if (leader !== to) await this.members.get(leader as MemberId)?.ask({ type: 'transfer', to });
      return leader === to;
    });
  }

  /** Polls the status of a member. A failed request is repeated, unless the process has ended. */
  async until(
    id: MemberId,
    what: string,
    holds: (status: MemberStatus) => boolean | Promise<boolean>,
  ): Promise<void> {
    const member = this.members.get(id) as UpgradedProcess;
    let last = '';
    for (const endMs = performance.now() + WAIT_MS; performance.now() < endMs; ) {
      try {
        const status = await member.ask<MemberStatus>({ type: 'status' });
        if (await holds(status)) return;
        last = JSON.stringify(status);
      } catch (error) {
        if (error instanceof ProcessEnded) throw error;
        last = String(error);
      }
      await setTimeout(POLL_MS);
    }
    throw new Error(`${member.settings.name} did not ${what}: ${last}`);
  }

  async kill(): Promise<void> {
    await Promise.all(this.#all.map((each) => each.kill()));
  }

  #fork(role: string, build: Build, site: Site, member: MemberSettings | undefined) {
    const name = `${role}-${build.age}-${this.#all.length + 1}`;
    const settings = {
      name,
      build,
      site,
      member,
      journals: this.#folder,
      urls: this.#urlsOf(site),
    };
    const forked = new ServiceProcess<ProcessSettings, Request>(this.#program, settings);
    this.#all.push(forked);
    return forked;
  }

  #httpOf(id: MemberId): string {
    return this.#addresses[MEMBERS.length + MEMBERS.indexOf(id)] as string;
  }

  #urlsOf(site: Site): readonly string[] {
    return membersOf(site).map((id) => `http://${this.#httpOf(id)}`);
  }
}

function membersOf(site: Site): readonly MemberId[] {
  return MEMBERS.filter((id) => siteOf(id) === site);
}
