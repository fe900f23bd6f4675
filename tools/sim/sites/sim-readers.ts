// Two readers that follow one site without being sites: an observer, and a program with a stored
// cursor of the JSON API. Both must end with the site's keys. The site may refuse the cursor only
// if that history is pruned or lost, and never because of a restart or an election.

import type { Cancel } from '../../../src/contracts/index.ts';
import { silentLogger } from '../../../src/host/index.ts';
import { byteValues } from '../../../src/kv/index.ts';
import { decodeUtf8, encodeUtf8 } from '../../../src/lib/encodings.ts';
import { SyncObserver } from '../../../src/sync/index.ts';
import type { Version } from '../../../src/versions/index.ts';
import { NAMESPACE } from './plan.ts';
import { SimCarrier } from './sim-carrier.ts';
import type { SimMember } from './sim-member.ts';
import type { SimSite } from './sim-site.ts';
import type { World } from './world.ts';

type KeyState = Pick<Version, 'checksum' | 'deleted' | 'key'>;

interface JsonPage {
  readonly revision: number;
  readonly mark: number;
  readonly isMore: boolean;
  readonly behind?: string;
  readonly versions: readonly KeyState[];
}

const POLL_MS = 700;
/** The source may be offline for most of a run. */
const START_MS = 3_600_000;

export class SimReaders {
  readonly #world: World;
  readonly #source: () => SimSite;
  readonly #observer: SyncObserver<Uint8Array>;
  readonly #keys = new Map<string, KeyState>();
  #cursor: { readonly after: number; readonly mark: number; readonly restores: number } | undefined;
  #fault: string | undefined;
  #cancel: Cancel = () => undefined;

  constructor(world: World, source: () => SimSite) {
    this.#world = world;
    this.#source = source;
    this.#observer = new SyncObserver({
      logger: silentLogger,
      name: 'observer',
      source: source().name,
      addresses: ['a', 'b'],
      carrier: new SimCarrier(world, 'observer'),
      namespace: NAMESPACE,
      codec: byteValues(),
      clock: world.clock,
      random: world.random,
    });
  }

  start(): void {
    this.#observer
      .start({ timeoutMs: START_MS })
      .catch((error: unknown) => this.#fail(`the observer: ${String(error)}`));
    this.#schedule();
  }

  stop(): void {
    this.#cancel();
    void this.#observer.close();
  }

  /** Call it once the sites have come to rest. Returns the first violation, if there is one. */
  async judge(): Promise<string | undefined> {
    // The first poll may only find that the cursor is no longer valid.
    await this.#poll();
    await this.#poll();
    const wanted = textOf(this.#member.machine.siteLog.behind(NAMESPACE, ''));
    const copies = { observer: this.#observer.list(), 'JSON reader': this.#keys.values() };
    for (const [name, keys] of Object.entries(copies)) {
      const found = textOf(keys);
      if (found !== wanted) this.#fail(`the ${name} has ${found}, but its source has ${wanted}`);
    }
    return this.#fault;
  }

  get #member(): SimMember {
    return this.#source().leader as SimMember;
  }

  #schedule(): void {
    if (!this.#world.isStormy) return;
    this.#cancel = this.#world.clock.after(POLL_MS, () => {
      void this.#poll().then(() => this.#schedule());
    });
  }

  async #poll(): Promise<void> {
    const member = this.#member;
    const { restores } = this.#source();
    try {
      this.#cursor ??= { ...(await this.#copy(member)), restores };
      for (let isMore = true; isMore;) {
        const page = await this.#ask(member, { type: 'pull', ...this.#cursor });
        this.#cursor = { after: page.revision, mark: page.mark, restores };
        isMore = page.isMore;
      }
      this.#world.count('poll of a JSON reader');
    } catch (error) {
      const { code } = error as { code?: unknown };
      if (code === 'ERR_COMPACTED') this.#refused(member);
      else if (code !== 'ERR_CLOSED') this.#fail(`the JSON reader: ${String(error)}`);
    }
  }

  #refused({ machine }: SimMember): void {
    const { after = 0, restores } = this.#cursor ?? {};
    const source = this.#source();
    if (after >= machine.siteLog.floor && restores === source.restores) {
      this.#fail(`${source.name} refuses the valid JSON cursor ${after}`);
    }
    this.#cursor = undefined;
  }

  async #copy(member: SimMember): Promise<{ readonly after: number; readonly mark: number }> {
    this.#keys.clear();
    const first = await this.#ask(member, { type: 'list' });
    for (let page = first; page.isMore;) {
      page = await this.#ask(member, { type: 'list', behind: page.behind });
    }
    return { after: first.revision, mark: first.mark };
  }

  async #ask({ carrier }: SimMember, request: object): Promise<JsonPage> {
    const bytes = encodeUtf8(JSON.stringify({ ...request, namespace: NAMESPACE }));
    const response = await carrier.receive('reader', bytes, new AbortController().signal);
    const page = JSON.parse(decodeUtf8(response)) as JsonPage;
    for (const version of page.versions) this.#keys.set(version.key, version);
    return page;
  }

  #fail(fault: string): void {
    this.#fault ??= fault;
  }
}

function textOf(keys: Iterable<KeyState>): string {
  const present = [...keys].filter(({ deleted }) => !deleted);
  return present
    .map(({ checksum, key }) => `${key.slice(-9)}=${checksum}`)
    .sort()
    .join();
}
