// Separates versions that cannot be taken from the others. They are stored as dead letters, so none
// is lost, and none keeps the others back.
import { CoxswainError } from '../../../errors.ts';
import { contentChecksum, DEFAULT_SITE, type Write } from '../../../kv/index.ts';
import { encodeUtf8 } from '../../../lib/encodings.ts';
import {
  checkVersion,
  faultOfLimits,
  hybridTimeMs,
  includes,
  isUsualVersion,
  type Version,
} from '../../../versions/index.ts';
import {
  contextOf,
  type DeadLetter,
  encodeLetter,
  keyOfLetter,
  type LetterHead,
  METADATA_NAMESPACE,
} from '../../stream/index.ts';
import type { OwnSite } from './own-site.ts';

const NONE: readonly LetterHead[] = [];
/** In the id of a letter whose version was written under the default site. */
const UNNAMED = ` ${DEFAULT_SITE}:`;
const NO_NAME =
  'it was written before its site had a name: upgrade that site, and restart its engine';

export interface Sorted {
  readonly versions: readonly Version[];
  /** The versions that cannot be taken, to be written with the batch. */
  readonly letters: readonly Write[];
}

export type Fault = Pick<DeadLetter, 'dueMs' | 'message' | 'reason'>;

/**
 * `isThorough` also compares checksums, which the machine does as well. With `refusal`, every
 * version becomes a letter: for that reason, unless it has a fault of its own.
 */
export function sortOut(
  site: OwnSite,
  from: string,
  versions: readonly Version[],
  isThorough: boolean,
  refusal?: Fault,
): Sorted {
  const nowMs = site.clock.wallMs();
  const waiting = site.books.letters;
  const hasLetters = waiting.size > 0;
  const taken: Version[] = [];
  const letters = new Map<string, Write>();
  for (const version of versions) {
    const fault = faultOf(site, version, nowMs, isThorough) ?? refusal;
    if (fault === undefined) taken.push(version);
    const others = hasLetters ? waiting.about(version) : NONE;
    if (fault === undefined && others.length === 0) continue;
    const own = { id: idOfLetter(site, version), ctx: contextOf(version) };
    if (fault !== undefined && others.some((letter) => standsFor(letter, own))) continue;
    const isNamed = own.ctx[DEFAULT_SITE] === undefined;
    for (const letter of others) {
      // A peer that has restamped its unnamed writes sends them again, under other dots.
      const isRestamped = isNamed && letter.from === from && letter.id.includes(UNNAMED);
      if (!isRestamped && !standsFor(own, letter)) continue;
      letters.set(letter.id, { namespace: METADATA_NAMESPACE, key: letter.id, delete: true });
    }
    if (fault !== undefined) letters.set(own.id, letterOf(own.id, version, { from, ...fault }));
  }
  return { versions: taken, letters: [...letters.values()] };
}

/**
 * Throws ERR_QUEUE_FULL if these writes add letters from a peer that has reached its limit. The
 * batch that passes the limit is still taken: otherwise a large one could stop the exchange with no
 * letter to show for it.
 */
export function checkRoom(site: OwnSite, from: string, letters: readonly Write[]): void {
  const isNew = ({ key }: Write) => site.log.latest(METADATA_NAMESPACE, key)?.deleted !== false;
  if (letters.filter(isNew).length <= letters.filter((write) => write.delete).length) return;
  const length = site.books.letters.countFrom(from);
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
  if (version.stamp.dot.site === DEFAULT_SITE) return { reason: 'type', message: NO_NAME };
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
  return { namespace: METADATA_NAMESPACE, key, content, contentType: 'application/json' };
}

function idOfLetter({ checksum }: OwnSite, version: Version): string {
  return keyOfLetter(version, (text) => {
    const bytes = encodeUtf8(text);
    return [0n, 1n].map((seed) => checksum(bytes, seed).toString(16)).join('-');
  });
}
