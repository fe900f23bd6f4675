// Two sites for the sync bench: the second asks the first for its keys.
import { setTimeout as sleep } from 'node:timers/promises';
import type { KvMachine, Write } from 'coxswain/kv';
import { PullStrategy, SyncEngine, VersionReceiver } from 'coxswain/sync';
import { canonicalBytes } from '../../src/versions/internal.ts';
import type { SyncMedium } from './row-types.ts';
import type { SyncDoc, SyncPair } from './sync-pair.ts';
import { openInMemory, openOnDisk, type Site, type Sites } from './sync-sites.ts';

const NAMESPACE = 'bench';
/** Where a site keeps what it has taken from others. It is written with each batch. */
const BOOKS = '.sync/';
const LOOK_MS = 5;
const FAILED_MS = 1000;

export async function openEnginePair(medium: SyncMedium): Promise<SyncPair> {
  const sites = await (medium === 'memory' ? openInMemory() : openOnDisk());
  const pair = new EnginePair(sites);
  await pair.open();
  return pair;
}

class EnginePair implements SyncPair {
  readonly #sites: Sites;
  readonly #source: SyncEngine;
  readonly #target: SyncEngine;

  constructor(sites: Sites) {
    this.#sites = sites;
    this.#source = engineOf(sites.source);
    this.#target = engineOf(sites.target);
  }

  async open(): Promise<void> {
    this.#source.addPeer({ site: this.#sites.target.name });
    await this.#source.start();
    await this.#target.start();
  }

  async write(docs: readonly SyncDoc[]): Promise<void> {
    const { proposer } = this.#sites.source;
    const writes = docs.map(({ key, value }): Write => {
      const content = canonicalBytes(value);
      return { namespace: NAMESPACE, key, content, contentType: 'application/json' };
    });
    const written = writes.map((write) => proposer.propose({ type: 'write', writes: [write] }));
    for (const { result } of await Promise.all(written)) {
      if (!result.ok) throw new Error(`a write is refused: ${result.reason}`);
    }
  }

  async connect(): Promise<void> {
    this.#ask(new PullStrategy());
  }

  async caughtUp(): Promise<void> {
    const { source, target } = this.#sites;
    const { revision } = source.machine;
    for (;;) {
      const [peer] = this.#target.peers();
      if (peer?.isComplete === true && peer.taken >= revision) return;
      if (peer?.reason !== undefined) throw new Error(peer.reason);
      await changed(target.machine);
    }
  }

  async askInVain(rounds: number): Promise<void> {
    this.#target.removePeer(this.#sites.source.name);
    const until = this.#sites.questions() + rounds;
    this.#ask(new PullStrategy({ pullIntervalMs: 1 }));
    while (this.#sites.questions() < until) await sleep(LOOK_MS);
    this.#target.pause();
  }

  catchUp(): Promise<void> {
    this.#target.removePeer(this.#sites.source.name);
    this.#ask(new PullStrategy());
    return this.caughtUp();
  }

  /** PouchDB also copies in one direction only. */
  #ask(strategy: PullStrategy): void {
    const { address, source } = this.#sites;
    this.#target.addPeer({ site: source.name, addresses: [address], strategies: [strategy] });
  }

  bytes(): number {
    return this.#sites.bytes();
  }

  writes(): number {
    const { source, target } = this.#sites;
    return source.machine.revision + target.machine.revision;
  }

  async has({ key, value }: SyncDoc): Promise<boolean> {
    const content = this.#sites.target.machine.siteLog.latest(NAMESPACE, key)?.content;
    return content !== undefined && Buffer.compare(content, canonicalBytes(value)) === 0;
  }

  async close(): Promise<void> {
    await this.#target.close();
    await this.#source.close();
    await this.#sites.close();
  }
}

function engineOf({ carrier, machine, proposer }: Site): SyncEngine {
  const receivers = [new VersionReceiver({ proposer, machine, namespace: NAMESPACE })];
  return new SyncEngine({ proposer, machine, receivers, carrier });
}

/** The end of a first copy is written, too. Only a peer that fails has to be looked for. */
function changed(machine: KvMachine): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      cancel();
      resolve();
    };
    const cancel = machine.onChange({ name: BOOKS, isPrefix: true }, end);
    const timer = setTimeout(end, FAILED_MS);
  });
}
