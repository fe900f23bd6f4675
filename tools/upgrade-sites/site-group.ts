// Sites of any builds as real processes, each connected to all others.
import { randomBytes } from 'node:crypto';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { ServiceProcess } from '../processes/service-process.ts';
import type { SiteRequest, SiteSettings, SiteState } from './site-messages.ts';

type SiteProcess = ServiceProcess<SiteSettings, SiteRequest>;

export interface Workplace {
  readonly folder: string;
  /** The bundled `site-worker.ts`. */
  readonly program: string;
}

const MAX_WAITS = 30;
const QUIET_MS = 1500;
const MAX_QUIET_LOOKS = 5;

export class SiteGroup {
  readonly #sites: SiteProcess[];
  /** The data directory of each site. */
  readonly #data: readonly string[];
  readonly #start: (at: number, build: string) => SiteProcess;

  /** `builds` has the folder of a build for each name. */
  static async open(
    { folder: parent, program }: Workplace,
    names: readonly string[],
    builds: readonly string[],
  ): Promise<SiteGroup> {
    const folder = mkdtempSync(join(parent, 'sites-'));
    const addresses = await findAddresses(2 * names.length);
    const secret = randomBytes(24).toString('hex');
    const directories = names.map((site) => join(folder, site));
    return new SiteGroup(builds, directories, (at, build) => {
      const [site = '', http = ''] = [names[at], addresses[at]];
      const all = names.map((name, index) => `${name}=http://${addresses[index]}`);
      const peers = all.filter((_, index) => index !== at).join();
      const data = join(folder, site);
      const members = `a=${addresses[names.length + at]}`;
      const settings = { build, site, data, http, members, peers, secret };
      return new ServiceProcess(program, { name: site, journals: folder, ...settings });
    });
  }

  private constructor(
    builds: readonly string[],
    data: readonly string[],
    start: (at: number, build: string) => SiteProcess,
  ) {
    this.#data = data;
    this.#start = start;
    this.#sites = builds.map((build, at) => start(at, build));
  }

  async restart(at: number, build: string): Promise<void> {
    await this.stop(at);
    this.start(at, build);
  }

  async stop(at: number): Promise<void> {
    await this.#sites[at]?.stop();
  }

  start(at: number, build: string): void {
    this.#sites[at] = this.#start(at, build);
  }

  /** Copies the data directory of a stopped site. Returns a function that puts the copy back. */
  takeImage(at: number): () => void {
    const data = this.#data[at] ?? '';
    const image = mkdtempSync(`${data}-image-`);
    cpSync(data, image, { recursive: true });
    return () => {
      rmSync(data, { recursive: true });
      cpSync(image, data, { recursive: true });
    };
  }

  async askOne(at: number, request: SiteRequest): Promise<void> {
    await this.#sites[at]?.ask(request);
  }

  /** Asks all sites at once. */
  ask<T>(requestOf: (at: number) => SiteRequest): Promise<T[]> {
    return Promise.all(this.#sites.map((site, at) => site.ask<T>(requestOf(at))));
  }

  /** Returns the states once they are equal, and undefined if that does not happen. */
  async converge(): Promise<SiteState[] | undefined> {
    for (let waits = 0; waits < MAX_WAITS; waits++) {
      for (const site of this.#sites) await site.ask({ type: 'wait' });
      const states = await this.ask<SiteState>(() => ({ type: 'state' }));
      if (new Set(states.map(({ versions }) => versions.join())).size === 1) return states;
    }
    return undefined;
  }

  /** True once no site has written a key for a while. */
  async comesToRest(): Promise<boolean> {
    const look = async () => {
      const states = await this.ask<SiteState>(() => ({ type: 'state' }));
      return states.map(({ written }) => written).join();
    };
    for (let looks = 0; looks < MAX_QUIET_LOOKS; looks++) {
      const before = await look();
      await sleep(QUIET_MS);
      if (before === (await look())) return true;
    }
    return false;
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#sites.map((site) => site.stop()));
  }
}
