// Separates versions that cannot be taken from the others. They are stored as dead letters, so none
// is lost, and none keeps the others back.
import { CoxswainError } from '../../errors.ts';
import { contentChecksum, type Write } from '../../kv/index.ts';
import { encodeUtf8 } from '../../lib/encodings.ts';
import {
  checkVersion,
  faultOfLimits,
  hybridTimeMs,
  includes,
  isUsualVersion,
  type Version,
} from '../../versions/index.ts';
import { BOOKS, contextOf, type DeadLetter, encodeLetter, keyOfLetter } from '../stream/index.ts';
import type { OwnSite } from './own-site.ts';

export interface Sorted {
  readonly versions: readonly Version[];
  /** The versions that cannot be taken, to be written with the batch. */
  readonly letters: readonly Write[];
}

type Fault = Pick<DeadLetter, 'dueMs' | 'message' | 'reason'>;

/** `isThorough` also compares checksums, which the machine does as well. */
export function sortOut(
  site: OwnSite,
  from: string,
  versions: readonly Version[],
  isThorough: boolean,
): Sorted {
  const nowMs = site.clock.wallMs();
  const waiting = new Map<string, DeadLetter[]>();
  for (const letter of site.books.letters()) {
    const ofKey = `${letter.id.split(' ', 2).join(' ')} `;
    const others = waiting.get(ofKey) ?? [];
    others.push(letter);
    waiting.set(ofKey, others);
  }
  const taken: Version[] = [];
  const letters = new Map<string, Write>();
  for (const version of versions) {
    const fault = faultOf(site, version, nowMs, isThorough);
    if (fault === undefined) taken.push(version);
    if (fault === undefined && waiting.size === 0) continue;
    const [ofKey, key] = nameOfLetter(site, version);
    const ctx = contextOf(version);
    const others = waiting.get(ofKey) ?? [];
    const own = { id: key, ctx };
    if (fault !== undefined && others.some((letter) => standsFor(letter, own))) continue;
    for (const { id } of others.filter((letter) => standsFor(own, letter))) {
      letters.set(id, { namespace: BOOKS, key: id, delete: true });
    }
    if (fault !== undefined) letters.set(key, letterOf(key, version, { from, ...fault }));
  }
  return { versions: taken, letters: [...letters.values()] };
}

/**
 * Throws ERR_QUEUE_FULL if these writes add letters from a peer that has reached its limit. The
 * batch that passes the limit is still taken: otherwise a large one could stop the exchange with no
 * letter to show for it.
 */
export function checkRoom(site: OwnSite, from: string, letters: readonly Write[]): void {
  const isNew = ({ key }: Write) => site.log.latest(BOOKS, key)?.deleted !== false;
  if (letters.filter(isNew).length <= letters.filter((write) => write.delete).length) return;
  const { length } = [...site.books.letters()].filter((letter) => letter.from === from);
  const { maxDeadLetters } = site.limits;
  if (length < maxDeadLetters) return;
  const message =
    `${length} dead letters from ${from} wait at ${site.name}, and maxDeadLetters is ` +
    `${maxDeadLetters}: retry or drop them, or raise the limit`;
  throw new CoxswainError('ERR_QUEUE_FULL', message, { outcome: 'not-applied', retryable: true });
}

type Waiting = Pick<DeadLetter, 'ctx' | 'id'>;

/**
 * Two sites may decide a conflict in different ways. Then both versions know the same writes, and
 * both have to be looked at when their time has come.
 */
function standsFor(one: Waiting, other: Waiting): boolean {
  const isSame = one.id === other.id;
  return includes(one.ctx, other.ctx) && (isSame || !includes(other.ctx, one.ctx));
}

/** Undefined if the version can be taken now. */
export function faultOf(
  { checksum, maxAheadMs }: OwnSite,
  version: Version,
  nowMs: number,
  isThorough: boolean,
): Fault | undefined {
  try {
    if (!isUsualVersion(version)) checkVersion(version);
  } catch (error) {
    return { reason: 'type', message: (error as Error).message };
  }
  const excess = faultOfLimits(version);
  if (excess !== undefined) return { reason: 'type', message: excess };
  const writtenMs = hybridTimeMs(version.stamp.hlc);
  const dueMs = writtenMs - maxAheadMs;
  const isEarly = dueMs > nowMs;
  if (!isEarly && !isThorough) return undefined;
  // A version that waits is checked as well: it could not be taken when its time comes.
  const { checksumAlgorithm, content } = version;
  if (contentChecksum(content, checksumAlgorithm, checksum) !== version.checksum) {
    return { reason: 'checksum', message: 'its checksum is not that of its content' };
  }
  if (!isEarly) return undefined;
  const message = `the clock that wrote it was ${Math.ceil(writtenMs - nowMs)} ms ahead`;
  return { reason: 'clock', message, dueMs };
}

function letterOf(key: string, version: Version, about: Fault & { readonly from: string }): Write {
  const content = encodeLetter(version, about);
  return { namespace: BOOKS, key, content, contentType: 'application/json' };
}

function nameOfLetter({ checksum }: OwnSite, version: Version): ReturnType<typeof keyOfLetter> {
  return keyOfLetter(version, (text) => {
    const bytes = encodeUtf8(text);
    return [0n, 1n].map((seed) => checksum(bytes, seed).toString(16)).join('-');
  });
}
