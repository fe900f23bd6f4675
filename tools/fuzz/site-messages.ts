// Sends changed copies of real messages to a site: as requests, and as the answers that it and an
// observer read. Each is refused with a typed error or is handled, and the site goes on working.

import { CoxswainError, type ErrorCode } from '../../src/errors.ts';
import { silentLogger } from '../../src/host/index.ts';
import { type Checksum, loadChecksum } from '../../src/lib/checksum.ts';
import { createPrng, nextInteger, type Prng } from '../../src/lib/prng.ts';
import { ConsistencyChecker, SyncObserver } from '../../src/sync/index.ts';
import { versionToJson } from '../../src/versions/index.ts';
import { type EngineSite, SyncWorld } from '../../test/support/sync/sync-world.ts';
import { changeMessage } from './change-message.ts';
import type { Tally } from './decoding.ts';

/** The errors that a carrier sends with a status below 500. */
const REFUSALS: readonly ErrorCode[] = [
  'ERR_FRAME',
  'ERR_INVALID_OPTION',
  'ERR_VERSION_RECORD',
  'ERR_VERSION_UNSUPPORTED',
  'ERR_PEER_REFUSED',
  'ERR_CONDITION',
  'ERR_COMPACTED',
  'ERR_COMMAND_TOO_LARGE',
  'ERR_QUEUE_FULL',
];
/** A stream turns an error without a code into its reason. These are the words of such errors. */
const UNTYPED =
  /Cannot (read|convert|mix|destructure|use)|is not (a function|iterable)|Invalid \w+/;
/** One in this many messages between the two sites is changed on its way. */
const CHANGED_SHARE = 3;

/** Tries about `count` messages. Throws what must not happen. */
export async function fuzzSites(seed: number, count: number, tally: Tally): Promise<void> {
  const [prng, checksum, world] = [createPrng(seed), await loadChecksum(), new SyncWorld()];
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const us = await world.site('us', { peers: ['eu'] });
  const carrier = world.lines.carrier('edge');
  const { clock } = world;
  const options = { name: 'edge', source: 'eu', addresses: ['eu'], namespace: 'shop' };
  const observer = new SyncObserver({
    logger: silentLogger,
    ...options,
    carrier,
    clock,
    random: () => 0.5,
  });
  observer.start().catch(() => undefined);
  const checker = new ConsistencyChecker({ engine: us.engine, clock });
  const faults: string[] = [];
  const change = (bytes: Uint8Array) => {
    if (nextInteger(prng, 0, CHANGED_SHARE) > 0) return bytes;
    tally.tried++;
    return changeMessage(prng, bytes, checksum);
  };
  world.lines.onResponse = ({ bytes }) => change(bytes);
  const samples = () => [...world.lines.asked.slice(-30).map(({ bytes }) => bytes), pushOf(us)];
  for (const end = tally.tried + count; tally.tried < end && faults.length === 0;) {
    for (const site of [eu, us]) await write(prng, site);
    // A refusal would make the streams rest for a minute.
    us.engine.resume();
    const checked = nextInteger(prng, 0, 4) === 0 ? checker.check('eu') : undefined;
    checked?.catch((error: unknown) => faults.push(...faultOf('a check', error)));
    await clock.advance(200);
    faults.push(...(await request(world, prng, samples(), checksum, tally)));
    const statuses = [...eu.engine.peers(), ...us.engine.peers(), observer.status()];
    faults.push(...statuses.flatMap(({ reason = '' }) => (UNTYPED.test(reason) ? reason : [])));
    for (const { engine } of [eu, us]) engine.deadLetters.list();
    observer.list();
  }
  await world.value(Promise.all([observer.close(), checker.close()]));
  await world.close();
  if (faults.length > 0) throw new Error(faults[0]);
}

/** Sends some changed requests in the name of `us`. Returns the faults. */
async function request(
  world: SyncWorld,
  prng: Prng,
  samples: readonly Uint8Array[],
  checksum: Checksum,
  tally: Tally,
): Promise<readonly string[]> {
  const faults: string[] = [];
  for (let left = 8; left > 0; left--) {
    const sample = samples[nextInteger(prng, 0, samples.length)] ?? new Uint8Array(0);
    const bytes = changeMessage(prng, sample, checksum);
    const stop = new AbortController();
    tally.tried++;
    const answered = world.lines.receiveAt('eu', 'us', bytes, stop.signal).then(
      () => void tally.read++,
      (error: unknown) => {
        const isAbort = error === stop.signal.reason;
        if (!isAbort) faults.push(...faultOf(Buffer.from(bytes).toString('hex'), error, REFUSALS));
      },
    );
    await world.clock.advance(1);
    stop.abort();
    await world.value(answered);
  }
  return faults;
}

function faultOf(what: string, error: unknown, codes?: readonly ErrorCode[]): readonly string[] {
  const isTyped = error instanceof CoxswainError && (codes?.includes(error.code) ?? true);
  return isTyped ? [] : [`${what}: ${(error as Error).stack}`];
}

async function write(prng: Prng, site: EngineSite): Promise<void> {
  const key = `key-${nextInteger(prng, 0, 12)}`;
  const exists = site.latest(key)?.deleted === false;
  if (exists && nextInteger(prng, 0, 5) === 0) await site.keys().delete(key);
  else await site.keys().set(key, { count: nextInteger(prng, 0, 9) }, { labels: { a: 'b' } });
}

function pushOf({ machine }: EngineSite): Uint8Array {
  const versions = [...machine.siteLog.behind('shop', '')].slice(0, 2).map(versionToJson);
  return Buffer.from(JSON.stringify({ type: 'push', versions }));
}
