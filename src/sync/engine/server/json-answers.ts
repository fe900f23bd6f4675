// Answers questions in JSON, for curl and for programs that are not sites.
import { CoxswainError } from '../../../errors.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { encodeUtf8 } from '../../../lib/encodings.ts';
import {
  type ChargeMemory,
  faultOfLimits,
  type JsonValue,
  type SiteLog,
  type Version,
  versionFromJson,
  versionToJson,
} from '../../../versions/index.ts';
import {
  type BatchLimits,
  collect,
  MAX_PREFIXES,
  MAX_READER_BYTES,
  matcherOf,
  readPage,
} from '../../stream/index.ts';
import type { BatchApplier } from '../site/batch-applier.ts';
import type { ChangeNotifier } from '../site/change-notifier.ts';
import type { OwnSite } from '../site/own-site.ts';
import { parseJson } from '../site/parse-json.ts';
import type { Peer } from '../site/peer.ts';
import type { WaitingRoom } from './waiting-room.ts';

const BRACE = 0x7b;
const MAX_BYTES = 4 * 1024 * 1024;
const MAX_KEYS = 10_000;
/** In seconds. */
const MAX_WAIT = 25;

export function isJson(bytes: Uint8Array): boolean {
  return bytes[0] === BRACE;
}

export interface JsonParts {
  readonly site: OwnSite;
  readonly taker: BatchApplier;
  readonly bell: ChangeNotifier;
  readonly peerOf: (name: string) => Peer | undefined;
}

export interface JsonRequest {
  readonly from: string;
  readonly bytes: Uint8Array;
  readonly charge: ChargeMemory;
  /** Counts the request while it waits for a change. */
  readonly room: WaitingRoom;
  readonly signal: AbortSignal;
}

export async function answerJson(parts: JsonParts, request: JsonRequest): Promise<Uint8Array> {
  const { peerOf, site, taker } = parts;
  const { bytes, charge, from } = request;
  const isPeer = peerOf(from) !== undefined;
  if (!isPeer && bytes.length > MAX_READER_BYTES) {
    const message = `'${from}' is no peer, so its requests have at most ${MAX_READER_BYTES} bytes`;
    throw new CoxswainError('ERR_COMMAND_TOO_LARGE', message);
  }
  const question = parseJson(bytes, charge);
  if (!isPlainObject(question)) {
    throw new CoxswainError('ERR_INVALID_OPTION', 'the question is not an object in JSON');
  }
  switch (question['type']) {
    case 'meet':
      return toBytes(aboutSite(site));
    case 'pull':
      return toBytes(await nextChanges(parts, question, request));
    case 'list':
      return toBytes(presentKeys(site, question));
    case 'push': {
      // The secret of an observer lies on many machines, and must not let them write.
      if (!isPeer) {
        const message = `${site.name} has no peer '${from}'; others may only read`;
        throw new CoxswainError('ERR_PEER_REFUSED', message);
      }
      return toBytes({ receptions: await taker.takeLoose(from, pushedIn(site, question)) });
    }
    default:
      throw refused('type', 'meet, pull, list or push');
  }
}

function pushedIn(
  { planners }: OwnSite,
  { versions }: Readonly<Record<string, unknown>>,
): readonly Version[] {
  if (!Array.isArray(versions)) throw refused('versions', 'a list of versions in their JSON form');
  return versions.map((each) => {
    const version = versionFromJson(each);
    if (!planners.has(version.namespace)) {
      throw refused('versions', `those in ${[...planners.keys()].join(', ')}`);
    }
    const fault = faultOfLimits(version);
    if (fault !== undefined) throw new CoxswainError('ERR_VERSION_RECORD', fault);
    return version;
  });
}

function aboutSite({ books, log }: OwnSite): object {
  const { closed, floor, revision, site } = log;
  return { site, revision, oldest: floor, namespaces: books.namespaces, earlier: closed };
}

/** With `wait`, a number of seconds, it waits for the first change. */
async function nextChanges(
  { bell, site }: Pick<JsonParts, 'bell' | 'site'>,
  question: Readonly<Record<string, unknown>>,
  { room, signal }: JsonRequest,
): Promise<object> {
  const { clock } = site;
  const waitMs = 1000 * countOf(question, 'wait', 0, MAX_WAIT);
  const untilMs = clock.now() + waitMs;
  const isWanted = wantedBy(question);
  // An observer names its namespace, so that it hears when the site stops replicating it.
  if (question['namespace'] !== undefined) namespaceIn(site.books, question);
  await checkMark(site, question);
  for (let next = question; ; ) {
    const changes = changesAfter(site, next, isWanted);
    next = { ...question, after: changes.revision };
    const isNews = changes.versions.length > 0 || changes.isMore;
    if (isNews || waitMs === 0 || signal.aborted) return changes;
    if (clock.now() >= untilMs) {
      // This fails at a member that has lost its cluster, and the reader asks another one.
      await site.refresh();
      return changesAfter(site, next, isWanted);
    }
    await room.hold(() => bell.next(untilMs - clock.now(), signal));
  }
}

/**
 * A reader may give the mark that came with its revision. Rejects with ERR_COMPACTED if that is
 * from a history which this site has lost: the reader has to begin again then, too.
 */
async function checkMark(
  site: OwnSite,
  question: Readonly<Record<string, unknown>>,
): Promise<void> {
  if (question['mark'] === undefined || question['mark'] === null) return;
  const { log } = site;
  const after = countOf(question, 'after', 0, Number.MAX_SAFE_INTEGER);
  const mark = countOf(question, 'mark', 0, Number.MAX_SAFE_INTEGER);
  const isLost = () => after > log.revision || (log.markAt(after) ?? mark) !== mark;
  // This member may only lag behind its own cluster.
  if (isLost()) await site.refresh();
  if (!isLost()) return;
  const message = `${site.name} has lost the history up to revision ${after}: read all keys again`;
  throw new CoxswainError('ERR_COMPACTED', message);
}

interface Changes {
  readonly site: string;
  /** To go on behind these changes. */
  readonly revision: number;
  /** The fingerprint of the history up to `revision`. */
  readonly mark: number | undefined;
  readonly isMore: boolean;
  readonly versions: readonly JsonValue[];
}

function changesAfter(
  site: OwnSite,
  question: Readonly<Record<string, unknown>>,
  isWanted: (version: Version) => boolean,
): Changes {
  const { books, log } = site;
  const after = countOf(question, 'after', 0, Number.MAX_SAFE_INTEGER);
  if (after < log.floor) {
    const message =
      `the changes after revision ${after} are no longer stored; the oldest ones follow ` +
      `revision ${log.floor}`;
    throw new CoxswainError('ERR_COMPACTED', message);
  }
  const { namespaces } = books;
  const cursor = { site: log.site, revision: Math.min(after, log.revision), mark: 0 };
  const everything = {
    site: log.site,
    held: { cursor, namespaces },
    known: {},
    namespaces,
    revision: 0,
    wallMs: 0,
  };
  const { isMore, next, versions } = collect(books, everything, limitsOf(question));
  return {
    ...placeAt(log, next.cursor.revision),
    isMore,
    versions: versions.filter(isWanted).map(versionToJson),
  };
}

interface Keys extends Changes {
  /** The last key of the page, to go on behind it. */
  readonly behind: string | undefined;
}

/** A page of the present keys. Changes during the walk follow the revision of its first page. */
function presentKeys({ books, log }: OwnSite, question: Readonly<Record<string, unknown>>): Keys {
  const { behind = '' } = question;
  const namespace = namespaceIn(books, question);
  if (typeof behind !== 'string') throw refused('behind', 'a key');
  const { upTo, versions } = readPage(log, { namespace, behind }, limitsOf(question));
  const isWanted = wantedBy(question);
  const present = versions.filter((version) => !version.deleted && isWanted(version));
  return {
    ...placeAt(log, log.revision),
    isMore: upTo !== undefined,
    behind: upTo,
    versions: present.map(versionToJson),
  };
}

function namespaceIn(
  { namespaces }: OwnSite['books'],
  { namespace }: Readonly<Record<string, unknown>>,
): string {
  if (typeof namespace === 'string' && namespaces.includes(namespace)) return namespace;
  throw refused('keys', `one of the namespaces ${namespaces.join(', ')}`);
}

function placeAt(log: SiteLog, revision: number): Pick<Changes, 'mark' | 'revision' | 'site'> {
  return { site: log.site, revision, mark: log.markAt(revision) };
}

/** A reader may want only the keys that have one of some prefixes. */
function wantedBy({ prefixes }: Readonly<Record<string, unknown>>): (version: Version) => boolean {
  if (prefixes === undefined || prefixes === null) return () => true;
  const isList = Array.isArray(prefixes) && prefixes.length <= MAX_PREFIXES;
  if (!isList || prefixes.some((each) => typeof each !== 'string')) {
    throw refused('prefixes', `a list of at most ${MAX_PREFIXES} strings`);
  }
  const matches = matcherOf(prefixes);
  return ({ key }) => matches(key);
}

function limitsOf(question: Readonly<Record<string, unknown>>): BatchLimits {
  const maxKeys = Math.max(1, countOf(question, 'limit', 1000, MAX_KEYS));
  return { maxKeys, maxBytes: MAX_BYTES };
}

function countOf(
  question: Readonly<Record<string, unknown>>,
  name: string,
  otherwise: number,
  most: number,
): number {
  const value = question[name] ?? otherwise;
  if (Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) <= most) {
    return value as number;
  }
  throw refused(name, `a whole number from 0 to ${most}`);
}

function toBytes(answer: object): Uint8Array {
  return encodeUtf8(JSON.stringify(answer));
}

function refused(name: string, accepted: string): CoxswainError {
  return new CoxswainError('ERR_INVALID_OPTION', `'${name}' is refused; accepted: ${accepted}`);
}
