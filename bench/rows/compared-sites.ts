// Two sites for the reconcile bench: the second one follows the first, and can be made to lose keys
// on the way.
import { setTimeout as sleep } from 'node:timers/promises';
import { msgpack } from 'coxswain';
import type { SyncCarrier } from 'coxswain/carriers';
import type { Write } from 'coxswain/kv';
import {
  ConsistencyChecker,
  type ConsistencyReport,
  PullStrategy,
  SyncEngine,
  VersionReceiver,
} from 'coxswain/sync';
import type { SiteLog } from 'coxswain/versions';
import type { ReconcileCost, SyncMedium } from './row-types.ts';
import { openInMemory, openOnDisk, type Site, type Sites } from './sync-sites.ts';

export const NAMESPACE = 'bench';
const CONTENT = new Uint8Array(100).fill(120);
const LOOK_MS = 5;
const AT_ONCE = 1000;
/** The default of `maxInconsistencies`. */
const DEFAULT_MAX_KEYS = 1000;
/** The first byte of the messages that compare. */
const COMPARING_FORMAT = 2;
/** The format and the checksum. */
const PREFIX_BYTES = 9;
const codec = msgpack<unknown>();

/** A receiver with a bug: while `isLossy`, nothing arrives, and the engine does not notice. */
class LossyReceiver extends VersionReceiver<unknown> {
  isLossy = false;

  override plan(...[versions, known]: Parameters<VersionReceiver<unknown>['plan']>) {
    return super.plan(this.isLossy ? [] : versions, known);
  }
}

export class ComparedSites {
  readonly #sites: Sites;
  readonly #source: SyncEngine;
  readonly #target: SyncEngine;
  readonly #receiver: LossyReceiver;
  #checker: ConsistencyChecker;
  /** The questions and answers of the last check. */
  #messages: Uint8Array[] = [];

  static async open(medium: SyncMedium): Promise<ComparedSites> {
    const sites = new ComparedSites(await (medium === 'memory' ? openInMemory() : openOnDisk()));
    await sites.#connect();
    return sites;
  }

  private constructor(sites: Sites) {
    const { source, target } = sites;
    this.#sites = sites;
    this.#receiver = receiverOf(target);
    this.#source = engineOf(source, receiverOf(source));
    this.#target = engineOf({ ...target, carrier: this.#watched(target.carrier) }, this.#receiver);
    this.#checker = new ConsistencyChecker({ engine: this.#target });
  }

  get logs(): readonly SiteLog[] {
    return [this.#sites.source.machine.siteLog, this.#sites.target.machine.siteLog];
  }

  /** Sketches are as large as the options of a checker need, and not made larger in advance. */
  expect(differences: number): void {
    if (differences <= DEFAULT_MAX_KEYS) return;
    this.#checker = new ConsistencyChecker({
      engine: this.#target,
      maxInconsistencies: differences,
    });
  }

  #watched(carrier: SyncCarrier): SyncCarrier {
    return {
      supports: carrier.supports,
      open: (...given) => carrier.open(...given),
      close: () => carrier.close(),
      ask: async (site, address, question, options) => {
        const answer = await carrier.ask(site, address, question, options);
        if (question[0] === COMPARING_FORMAT) this.#messages.push(question, answer);
        return answer;
      },
    };
  }

  async #connect(): Promise<void> {
    const { address, source, target } = this.#sites;
    this.#source.addPeer({ site: target.name });
    await this.#source.start();
    await this.#target.start();
    const strategies = [new PullStrategy()];
    this.#target.addPeer({ site: source.name, addresses: [address], strategies });
  }

  /** Writes the keys with these numbers, so many in a transaction, and waits for the other site. */
  write(keys: readonly number[], atOnce: number = AT_ONCE): Promise<void> {
    return this.#change(keys, atOnce, { content: CONTENT });
  }

  delete(keys: readonly number[]): Promise<void> {
    return this.#change(keys, AT_ONCE, { delete: true });
  }

  async #change(
    keys: readonly number[],
    atOnce: number,
    change: Pick<Write, 'content' | 'delete'>,
  ): Promise<void> {
    const { proposer } = this.#sites.source;
    const proposed: Promise<unknown>[] = [];
    for (let at = 0; at < keys.length; at += atOnce) {
      const writes = keys.slice(at, at + atOnce).map((number): Write => {
        const key = `key ${String(number).padStart(9, '0')}`;
        return { namespace: NAMESPACE, key, ...change };
      });
      proposed.push(proposer.propose({ type: 'write', writes }));
    }
    await Promise.all(proposed);
    await this.#caughtUp();
  }

  /** Writes keys, each in its own transaction, that never arrive at the other site. */
  async lose(keys: readonly number[]): Promise<void> {
    this.#receiver.isLossy = true;
    await this.write(keys, 1);
    this.#receiver.isLossy = false;
  }

  async check(): Promise<{ readonly report: ConsistencyReport; readonly cost: ReconcileCost }> {
    this.#messages = [];
    const startMs = performance.now();
    const start = process.cpuUsage();
    const report = await this.#checker.check(this.#sites.source.name);
    const { system, user } = process.cpuUsage(start);
    const [ms, cpuMs] = [performance.now() - startMs, (system + user) / 1000];
    const headerBytes = this.#messages.reduce((sum, message) => sum + headerBytesOf(message), 0);
    const { bytes, roundTrips } = report;
    return { report, cost: { bytes: bytes - headerBytes, headerBytes, roundTrips, cpuMs, ms } };
  }

  async close(): Promise<void> {
    await this.#checker.close();
    await this.#target.close();
    await this.#source.close();
    await this.#sites.close();
  }

  async #caughtUp(): Promise<void> {
    const { revision } = this.#sites.source.machine;
    for (;;) {
      const [peer] = this.#target.peers();
      if (peer?.isComplete === true && peer.taken >= revision) return;
      if (peer?.reason !== undefined) throw new Error(peer.reason);
      await sleep(LOOK_MS);
    }
  }
}

/** The length of a message that has the same standing, and says nothing else. */
function headerBytesOf(message: Uint8Array): number {
  if (message[0] !== COMPARING_FORMAT) return message.length;
  const [header] = codec.decode(message.subarray(PREFIX_BYTES)) as readonly unknown[];
  return PREFIX_BYTES + codec.encode(header).length;
}

function receiverOf({ machine, proposer }: Site): LossyReceiver {
  return new LossyReceiver({ proposer, machine, namespace: NAMESPACE });
}

function engineOf({ carrier, machine, proposer }: Site, receiver: LossyReceiver): SyncEngine {
  return new SyncEngine({ proposer, machine, receivers: [receiver], carrier });
}
