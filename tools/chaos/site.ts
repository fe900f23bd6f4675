// The cluster under test: the processes of the members, the network between them, and what they
// report. It also finds mistakes that can be seen without clients, such as two leaders in one term.
import { randomBytes } from 'node:crypto';
import { appendFileSync, cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { MemberId } from '../../src/index.ts';
import { buildMember } from './build-member.ts';
import { canFailSyncs } from './failing-syncs.ts';
import type { Figures } from './figures.ts';
import { Footprint, lookAt } from './footprint.ts';
import { MemberProcess } from './member-process.ts';
import { type Canary, CLIENTS, HTTP_PORT, MEMBER_PORT, type Said } from './messages.ts';
import { Namespaces } from './namespaces.ts';
import { Network } from './network.ts';
import { SmallDisk } from './small-disk.ts';

export interface SiteOptions {
  readonly members: number;
  readonly canary: Canary | undefined;
  /** The names of the faults. With `disk`, the last member is on a disk that can be filled. */
  readonly families: readonly string[];
  readonly figures: Figures;
  readonly isHttp: boolean;
  readonly hasNamespaces: boolean;
  readonly hasLeases?: boolean;
}

export class Site {
  readonly root: string = mkdtempSync(join(tmpdir(), 'coxswain-chaos-'));
  readonly members: MemberProcess[] = [];
  readonly secret: string = randomBytes(32).toString('hex');
  /** The proxies between the members, and those in front of their ports for HTTP. */
  readonly network: Network;
  readonly clientNetwork: Network;
  /** They take the place of the proxies. */
  namespaces: Namespaces | undefined;
  /** The URL of each member, which stays the same when it is restarted. */
  urls: readonly string[] = [];
  readonly findings: string[] = [];
  readonly footprint: Footprint = new Footprint();
  /** The names of the faults that this machine can create. */
  families: readonly string[] = [];
  smallDisk: SmallDisk | undefined;
  leader: MemberId | undefined;
  readonly #figures: Figures;
  readonly #leaders = new Map<number, MemberId>();
  readonly #startedAt = performance.now();

  static async open(options: SiteOptions): Promise<Site> {
    const ids = Array.from({ length: options.members }, (_, at) => String.fromCharCode(97 + at));
    const site = new Site(ids, options.figures);
    const { canary, hasLeases, hasNamespaces, isHttp } = options;
    if (hasNamespaces) site.namespaces = await Namespaces.create(ids);
    const { namespaces, root, secret } = site;
    await site.#prepare(options.families);
    const program = await buildMember(site.root);
    const fronts = isHttp ? await site.#routesOf(CLIENTS, ids) : {};
    site.urls = Object.values(fronts).map((address) => `http://${address}`);
    for (const id of ids) {
      const isSmall = id === ids.at(-1) && site.smallDisk !== undefined;
      const folder = join(isSmall ? (site.smallDisk?.folder ?? '') : site.root, id);
      const routes = await site.#routesOf(id, ids);
      const setup = {
        id,
        folder,
        root,
        routes,
        secret,
        canary,
        hasLeases,
        isHttp,
        host: namespaces?.hostOf(id),
      };
      const hooks = {
        said: (said: Said) => site.#hear(id, said),
        failed: (reason: string, isSound: boolean) => site.#lose(id, isSound && !isSmall, reason),
      };
      const files = {
        program,
        log: join(root, `${id}.log`),
        launcher: namespaces?.launcherOf(id) ?? [],
      };
      site.members.push(new MemberProcess(setup, files, hooks));
    }
    for (const member of site.members) member.start();
    return site;
  }

  private constructor(ids: readonly MemberId[], figures: Figures) {
    this.#figures = figures;
    const memberOf = (id: MemberId) => this.members.find((each) => each.id === id);
    this.network = new Network(ids, (id) => memberOf(id)?.port);
    this.clientNetwork = new Network(ids, (id) => memberOf(id)?.clientPort);
  }

  /**
   * Prints a line with the time, and also writes it to a file beside the folders of the members.
   */
  tell(text: string): void {
    const seconds = ((performance.now() - this.#startedAt) / 1000).toFixed(1);
    const line = `${seconds.padStart(7)} s  ${text}`;
    console.log(line);
    appendFileSync(join(this.root, 'faults.log'), `${line}\n`);
  }

  /** Notes the memory and open files of the member processes. */
  look(): void {
    for (const { pid } of this.members) if (pid !== undefined) this.footprint.add(pid, lookAt(pid));
  }

  find(text: string): void {
    this.findings.push(text);
    this.tell(`FOUND ${text.split('\n')[0]}`);
  }

  /** This can be called while the process ends: nothing here waits. */
  close(): void {
    for (const member of this.members) member.kill();
    this.network.close();
    this.clientNetwork.close();
    this.namespaces?.close();
    if (this.findings.length === 0) rmSync(this.root, { recursive: true, force: true });
    else if (this.smallDisk !== undefined) this.#keepSmallDisk(this.smallDisk);
    this.smallDisk?.close();
  }

  /** The addresses at which `from` reaches each of the members but itself. */
  async #routesOf(from: MemberId, ids: readonly MemberId[]): Promise<Record<MemberId, string>> {
    const { namespaces } = this;
    const [proxies, port] =
      from === CLIENTS ? [this.clientNetwork, HTTP_PORT] : [this.network, MEMBER_PORT];
    if (namespaces === undefined) return proxies.open(from);
    const others = ids.filter((id) => id !== from);
    return Object.fromEntries(others.map((id) => [id, `${namespaces.hostOf(id)}:${port}`]));
  }

  /** Reports which faults this machine cannot create, and why. */
  async #prepare(families: readonly string[]): Promise<void> {
    const reasons = new Map<string, string>();
    if (families.includes('disk')) {
      const disk = await SmallDisk.mount(this.root);
      if (typeof disk === 'string') reasons.set('disk', disk);
      else this.smallDisk = disk;
    }
    if (this.namespaces === undefined) reasons.set('loss', 'it needs --namespaces');
    else
      for (const family of ['slow', 'reset', 'silence'])
        reasons.set(family, 'it needs the proxies');
    if (!canFailSyncs()) reasons.set('fsync', 'it needs the Debian package fiu-utils');
    this.families = families.filter((family) => !reasons.has(family));
    for (const family of families) {
      const reason = reasons.get(family);
      if (reason !== undefined) this.tell(`the fault '${family}' is not possible here: ${reason}`);
    }
  }

  #keepSmallDisk(disk: SmallDisk): void {
    disk.empty();
    cpSync(disk.folder, join(this.root, 'small'), { recursive: true });
  }

  #hear(id: MemberId, said: Said): void {
    if (said.type === 'diverged') this.find(`${id}: state machines have diverged: ${said.text}`);
    if (said.type === 'ready') this.tell(`${id} is up`);
    if (said.type === 'leased') this.#figures.leasedReads += said.reads;
    if (said.type !== 'leads') return;
    this.#figures.elections++;
    this.leader = id;
    this.tell(`${id} leads in term ${said.term}`);
    const other = this.#leaders.get(said.term);
    this.#leaders.set(said.term, id);
    if (other === undefined || other === id) return;
    this.find(`${other} and ${id} both lead in term ${said.term}`);
  }

  #lose(id: MemberId, hasSoundDisk: boolean, reason: string): void {
    const isOfDisk = !hasSoundDisk && /^ERR_(DISK_FULL|STORE_FAILED)/.test(reason);
    const isPortTaken = reason.startsWith('ERR_TRANSPORT');
    if (isOfDisk || isPortTaken) this.tell(`${id} stopped: ${reason.split('\n')[0]}`);
    else this.find(`${id} stopped by itself: ${reason}`);
  }
}
