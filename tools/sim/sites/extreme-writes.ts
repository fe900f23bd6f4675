// The workload of a run that tests the limits: the longest keys, values and labels, the deepest
// values, the widest transactions, and a lease that ends with many keys.

import { MsgpackWriter } from '../../../src/encoding/msgpack/index.ts';
import type { KvCommand, Write } from '../../../src/kv/index.ts';
import { encodeUtf8 } from '../../../src/lib/encodings.ts';
import { type Extremes, KEYS, NAMESPACE } from './plan.ts';
import type { SimSite } from './sim-site.ts';
import type { World } from './world.ts';

const MAX_KEY_BYTES = 1400;
const MAX_DEPTH = 1000;
const MAX_LABELS = 64;
const MAX_TEXT_BYTES = 1024;
/** They differ only at their ends. */
const LONG_KEYS = ['a', 'b'].map((last) => last.padStart(MAX_KEY_BYTES, 'k'));
const LEASED = 'leased/';
/** The extra bytes that MessagePack needs to encode the length of a long content. */
const LENGTH_BYTES = 3;

function bytesOf(command: KvCommand): number {
  return new MsgpackWriter().write(command).length;
}

export function writeExtreme(world: World, site: SimSite, extremes: Extremes): void {
  const { maxCommandBytes, transactionKeys } = extremes;
  const kind = world.pick(['key', 'value', 'depth', 'labels', 'transaction', 'lease']);
  const key = world.pick([world.pick(KEYS), world.pick(LONG_KEYS)]);
  // A merge is a list of both values, and would be too deep.
  if (kind === 'depth' && world.plan.resolver === 'merge') return;
  if (kind === 'lease' && world.events['extreme: lease'] !== undefined) return;
  world.count(`extreme: ${kind}`);
  let room: number | undefined;
  const longest = (text: string, command: KvCommand) => {
    const count = kind === 'transaction' ? transactionKeys : 1;
    room ??= Math.floor((maxCommandBytes - bytesOf(command)) / count) - LENGTH_BYTES;
    return text + '.'.repeat(Math.max(0, room));
  };
  if (kind === 'key') site.write([world.pick(LONG_KEYS)], world.isLucky(0.2));
  if (kind === 'value') site.write([key], false, { shape: longest });
  if (kind === 'depth') site.write([key], false, { shape: deepest });
  if (kind === 'labels') site.write([key], false, { labels: labelsWithin(maxCommandBytes / 2) });
  if (kind === 'lease') fillLease(site, extremes.leasedKeys);
  if (kind !== 'transaction') return;
  const keys = Array.from({ length: transactionKeys }, (_, at) => `wide/${at}`);
  // If another site writes these keys too, every key of the transaction is a conflict.
  site.write(keys, false, { shape: longest });
}

/** Reports a dead letter or a leased key that should be gone by the end of the run. */
export function findLeftovers(world: World, site: SimSite): string | undefined {
  const { engine, machine } = site.leader ?? {};
  const [letter] = engine?.deadLetters.list() ?? [];
  if (letter !== undefined) return `${site.name} still has a dead letter: ${letter.message}`;
  // A restore may have lost the lease. Its keys then come back from the peers without one.
  if (world.events['restore'] !== undefined) return undefined;
  for (const { deleted, key } of machine?.siteLog.behind(NAMESPACE, LEASED) ?? []) {
    if (key.startsWith(LEASED) && !deleted) return `${site.name} still has ${key}`;
  }
  return undefined;
}

function deepest(text: string): unknown {
  return Array.from({ length: MAX_DEPTH }).reduce((inner) => ({ a: inner }), text);
}

function labelsWithin(bytes: number): Readonly<Record<string, string>> {
  const length = Math.min(MAX_TEXT_BYTES, Math.floor(bytes / MAX_LABELS / 2));
  const texts = Array.from({ length: MAX_LABELS }, (_, at) => `${at}`.padEnd(length, 'l'));
  return Object.fromEntries(texts.map((text) => [text, text]));
}

/** The lease ends when other sites may have its keys. */
function fillLease(site: SimSite, count: number): void {
  const { index: lease } = site.append({ type: 'grant', ttlMs: 60_000 });
  const write = { namespace: NAMESPACE, content: encodeUtf8('1'), lease };
  const writes: Write[] = Array.from({ length: count }, (_, at) => ({
    ...write,
    key: LEASED + at,
  }));
  for (let at = 0; at < count; at += 1000) {
    site.append({ type: 'write', writes: writes.slice(at, at + 1000) });
  }
  site.leases.push(lease);
}
