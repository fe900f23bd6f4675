// What the devices bench does with a site, whichever system runs that site.
import type { RequestListener } from 'node:http';

/**
 * `cluster` is `openCluster`. `store` is a `SyncEngine` on a `FileVersionStore`, and `bare` is one
 * on a `KvMachine` without a log, which looks the same to its hub.
 */
export type SiteKind = 'bare' | 'store' | 'cluster' | 'pouchdb';
export type Doc = Readonly<Record<string, unknown>>;

export const HUB = 'office';
export const CATALOGUE = 'catalogue';

export interface SiteSpec {
  readonly folder: string;
  readonly name: string;
  /** The configured peers of a hub. A hub without them takes devices. */
  readonly tills?: readonly string[];
  /** The address of the hub, for a till. */
  readonly url?: string;
  readonly secret?: string;
  /** The namespace of a till's shop. */
  readonly orders?: string;
}

export interface Site {
  readonly handler: RequestListener;
  /** Writes new keys in one batch. */
  load(docs: ReadonlyMap<string, Doc>): Promise<unknown>;
  get(key: string): Promise<Doc | undefined>;
  set(namespace: string, key: string, doc: Doc): Promise<unknown>;
  delete?(namespace: string, key: string): Promise<unknown>;
  /** Resolves when a till has everything. The till then follows its hub. */
  catchUp(): Promise<void>;
  /** Stops syncing until the next `catchUp`. */
  pause(): void;
  watch(namespace: string, changed: () => void): void;
  /** Resolves with the device's secret. */
  addDevice?(name: string, orders: string): Promise<string>;
  /** Resolves when the device has all writes of this hub. */
  waitFor?(name: string): Promise<unknown>;
  /** The number of entries in the log of this hub. */
  entries?(): number;
  close(): Promise<void>;
}

const WORDS = 'red green large small organic fresh frozen tea coffee bread cheese soap'.split(' ');

export function productKey(number: number): string {
  return `product-${String(number).padStart(7, '0')}`;
}

/** About 230 bytes of JSON. */
export function product(number: number): Doc {
  let seed = number + 1;
  const draw = (limit: number) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % limit;
  };
  const words = (length: number) =>
    Array.from({ length }, () => WORDS[draw(WORDS.length)]).join(' ');
  const codes = { barcode: `40${draw(1e5)}${draw(1e6)}`, supplier: `supplier-${draw(400)}` };
  return { name: words(4), price: draw(1e4), tax: 19, group: words(1), note: words(14), ...codes };
}
