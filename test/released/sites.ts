// The sites that make-sites.ts stores, and that the test opens again.
import { join } from 'node:path';
import { type Clock, systemClock } from 'coxswain';
import { FileVersionStore } from 'coxswain/file';
import { KvClient } from 'coxswain/kv';
import { SyncEngine, VersionReceiver } from 'coxswain/sync';
import type { SyncLines } from '../support/sync/sync-lines.ts';

/** A dead letter with this value is longer than a key holds. */
export const LONG: string = 'x'.repeat(4 * 2 ** 20 - 2);

export interface StoredSite {
  readonly engine: SyncEngine;
  readonly keys: KvClient<unknown>;
  close(): Promise<void>;
}

export async function openSite(
  root: string,
  name: 'eu' | 'us',
  lines: SyncLines,
  clock: Clock = systemClock,
): Promise<StoredSite> {
  const limits = { maxCommandBytes: name === 'eu' ? 5 * 2 ** 20 : 2 ** 20 };
  const proposer = await FileVersionStore.open(join(root, name), { site: `${name}@1` }, { limits });
  const { machine } = proposer;
  const shop = { proposer, machine, namespace: 'shop' };
  const peer = name === 'eu' ? { site: 'us', addresses: ['us'] } : { site: 'eu' };
  const [receivers, carrier] = [[new VersionReceiver(shop)], lines.carrier(name)];
  const engine = new SyncEngine({ proposer, machine, receivers, carrier, peers: [peer], clock });
  await engine.start();
  const close = () => engine.close().then(() => proposer.close());
  return { engine, keys: new KvClient(shop), close };
}
