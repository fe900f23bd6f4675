// Engines that are connected as a star, a ring or a mesh. Both ends of a link have the address of
// the other end.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Write } from 'coxswain/kv';
import {
  PullStrategy,
  PushStrategy,
  SyncEngine,
  type SyncPeer,
  VersionReceiver,
} from 'coxswain/sync';
import { canonicalBytes } from '../../src/versions/internal.ts';
import type { LayoutNetwork } from './layout-network.ts';
import type { Layout, LayoutSpec, LayoutStrategies } from './row-types.ts';
import { SentVersions } from './sent-versions.ts';
import type { Site } from './sync-sites.ts';

const NAMESPACE = 'bench';
/** Longer than an engine gathers changes, so that the next change is sent at once. */
const LOOK_MS = 30;
/** Sites that pull by interval are never quiet. */
const MAX_LOOKS = 10;
/** Longer than the rest of a stream that has failed, so a busy machine does not fail the row. */
const STUCK_MS = 120_000;
/** In base64 and with its field, a value is 100 bytes of JSON. */
const RANDOM_BYTES = 66;

const isLinked: Readonly<Record<Layout, (one: number, other: number, count: number) => boolean>> = {
  star: (one, other) => one === 0 || other === 0,
  ring: (one, other, count) => [1, count - 1].includes(Math.abs(one - other)),
  mesh: () => true,
};

const STRATEGIES: Readonly<Record<LayoutStrategies, Pick<SyncPeer, 'strategies'>>> = {
  default: {},
  push: { strategies: [new PushStrategy(), new PullStrategy({ pullIntervalMs: 1000 })] },
  pull: { strategies: [new PullStrategy({ pullIntervalMs: 100 })] },
};

export function randomWrite(key: string): Write {
  const content = canonicalBytes({ value: randomBytes(RANDOM_BYTES).toString('base64') });
  return { namespace: NAMESPACE, key, content, contentType: 'application/json' };
}

export class LayoutSites {
  readonly sent: SentVersions = new SentVersions();
  readonly #sites: LayoutNetwork['sites'];
  readonly #engines: readonly SyncEngine[];
  /** The key that each site has written last. */
  readonly #lastKeys = new Map<Site, string>();
  #written = 0;

  constructor({ sites }: LayoutNetwork) {
    this.#sites = sites;
    this.#engines = sites.map(({ carrier, machine, proposer }) => {
      const receivers = [new VersionReceiver({ proposer, machine, namespace: NAMESPACE })];
      return new SyncEngine({ proposer, machine, receivers, carrier: this.sent.watch(carrier) });
    });
  }

  /** Resolves when every link has finished its first copy. */
  async connect({ layout, strategies }: Pick<LayoutSpec, 'layout' | 'strategies'>): Promise<void> {
    await Promise.all(this.#engines.map((engine) => engine.start()));
    for (const [one, engine] of this.#engines.entries()) {
      for (const [other, { address, name }] of this.#sites.entries()) {
        if (one === other || !isLinked[layout](one, other, this.#sites.length)) continue;
        engine.addPeer({ site: name, addresses: [address], ...STRATEGIES[strategies] });
      }
    }
    const untilMs = performance.now() + STUCK_MS;
    while (this.#peers().some(({ isComplete }) => !isComplete)) {
      if (performance.now() > untilMs) throw this.#stuck('the first copies do not end');
      await sleep(LOOK_MS);
    }
  }

  /** The sites take turns. Each write is a transaction of its own, and needs a new key. */
  async write(writes: readonly Write[]): Promise<void> {
    const proposed = writes.map((write) => {
      const site = this.#sites[this.#written++ % this.#sites.length] as Site;
      this.#lastKeys.set(site, write.key);
      return site.proposer.propose({ type: 'write', writes: [write] });
    });
    for (const { result } of await Promise.all(proposed)) {
      if (!result.ok) throw new Error(`a write is refused: ${result.reason}`);
    }
  }

  /** Resolves as soon as every site has the last write of every site. */
  async arrived(): Promise<void> {
    for (const site of this.#sites) {
      for (const key of this.#lastKeys.values()) await this.#arrival(site, key);
    }
  }

  /**
   * Waits for duplicates that are still on their way. The state `current` is no help here: an
   * engine may only learn from its next long poll that its peer has everything.
   */
  async settled(): Promise<void> {
    for (let look = 0; look < MAX_LOOKS; look++) {
      const before = this.sent.messages;
      await sleep(LOOK_MS);
      if (this.sent.messages === before) return;
    }
  }

  /** The number of writes to all sites, the engines' own included. */
  revisions(): number {
    return this.#sites.reduce((sum, { machine }) => sum + machine.revision, 0);
  }

  /** Throws unless every site has every key, with the same content from the same write. */
  verify(): void {
    let first: string | undefined;
    for (const { machine, name } of this.#sites) {
      const versions = [...machine.siteLog.behind(NAMESPACE, '')];
      if (versions.length !== this.#written) {
        throw new Error(`${name} has ${versions.length} of ${this.#written} keys`);
      }
      const lines = versions.map(({ content, key, stamp: { dot } }) => {
        return `${key} ${dot.site} ${dot.revision} ${Buffer.from(content ?? [])}`;
      });
      const text = lines.join('\n');
      first ??= text;
      if (text !== first) throw new Error(`${name} differs from the first site`);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#engines.map((engine) => engine.close()));
  }

  async #arrival({ machine, name }: Site, key: string): Promise<void> {
    if (machine.siteLog.latest(NAMESPACE, key) !== undefined) return;
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(() => reject(this.#stuck(`${name} lacks ${key}`)), STUCK_MS);
      const cancel = machine.onChange({ name: `${NAMESPACE}/${key}`, isPrefix: false }, () => {
        clearTimeout(timer);
        cancel();
        resolve();
      });
    });
  }

  #peers() {
    return this.#engines.flatMap((engine) => engine.peers());
  }

  #stuck(what: string): Error {
    return new Error(`${what}: ${JSON.stringify(this.#peers())}`);
  }
}
