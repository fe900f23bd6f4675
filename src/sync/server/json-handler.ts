// The JSON API, for observers, curl and other clients that are not sites. Its field names are
// public, and are the wire names: `meet` is the handshake, `mark` is the history hash, and `behind`
// is the key after which a page starts.

import { CoxswainError } from '../../errors.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { encodeUtf8 } from '../../lib/encodings.ts';
import {
  type ChargeMemory,
  type JsonValue,
  type SiteLog,
  type Version,
  versionFromJson,
  versionToJson,
} from '../../versions/index.ts';
import { faultOfLimits } from '../../versions/internal.ts';
import type { BatchApplier } from '../batches/batch-applier.ts';
import { parseJson } from '../codec/parse-json.ts';
import type { ChangeNotifier } from '../common/change-notifier.ts';
import { MAX_LONG_POLL_MS } from '../connection/index.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import {
  type BatchLimits,
  collectBatch,
  cursorAt,
  isCount,
  MAX_PREFIXES,
  MAX_READER_BYTES,
  matcherOf,
  readPage,
} from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';
import type { LongPollLimiter } from './long-poll-limiter.ts';

const BRACE = 0x7b;
const MAX_BYTES = 4 * 1024 * 1024;
const MAX_KEYS = 10_000;

export function isJson(bytes: Uint8Array): boolean {
  return bytes[0] === BRACE;
}

export interface JsonParts {
  readonly site: LocalSite;
  readonly applier: BatchApplier;
  readonly notifier: ChangeNotifier;
  readonly peerOf: (name: string) => PeerSession | undefined;
}

export interface JsonRequest {
  readonly from: string;
  readonly bytes: Uint8Array;
  readonly charge: ChargeMemory;
  /** Counts the request while it is long polling. */
  readonly longPolls: LongPollLimiter;
  readonly signal: AbortSignal;
}

export async function handleJson(parts: JsonParts, request: JsonRequest): Promise<Uint8Array> {
  const { peerOf, site, applier } = parts;
  const { bytes, charge, from } = request;
  const isPeer = peerOf(from) !== undefined;
  if (!isPeer && bytes.length > MAX_READER_BYTES) {
    const message = `'${from}' is not a peer, so it may send at most ${MAX_READER_BYTES} bytes`;
    throw new CoxswainError('ERR_COMMAND_TOO_LARGE', message);
  }
  const body = parseJson(bytes, charge);
  if (!isPlainObject(body)) {
    throw new CoxswainError('ERR_INVALID_OPTION', 'the request is not a JSON object');
  }
  switch (body['type']) {
    case 'meet':
      return toBytes(aboutSite(site));
    case 'pull':
      return toBytes(await nextChanges(parts, body, request));
    case 'list':
      return toBytes(currentKeys(site, body));
    case 'push': {
      // An observer's secret is deployed on many machines, and must not grant write access.
      if (!isPeer) {
        const message = `${site.name} has no peer '${from}'; others may only read`;
        throw new CoxswainError('ERR_PEER_REFUSED', message);
      }
      return toBytes({ receptions: await applier.applyDetached(from, pushedIn(site, body)) });
    }
    default:
      throw refused('type', 'meet, pull, list or push');
  }
}

function pushedIn(
  { planners }: LocalSite,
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

function aboutSite({ metadata, log }: LocalSite): object {
  const { closed, floor, revision, site } = log;
  return { site, revision, oldest: floor, namespaces: metadata.namespaces, earlier: closed };
}

/** Returns the changes after a revision. With `wait`, in seconds, it uses long polling. */
async function nextChanges(
  { notifier, site }: Pick<JsonParts, 'notifier' | 'site'>,
  body: Readonly<Record<string, unknown>>,
  { longPolls, signal }: JsonRequest,
): Promise<object> {
  const { clock } = site;
  const waitMs = 1000 * countOf(body, 'wait', 0, MAX_LONG_POLL_MS / 1000);
  const untilMs = clock.now() + waitMs;
  const isWanted = wantedBy(body);
  // An observer names its namespace, so it gets an error when the site stops replicating it.
  if (body['namespace'] !== undefined) namespaceIn(site.metadata, body);
  await checkHistoryHash(site, body);
  for (let next = body; ;) {
    const changes = changesAfter(site, next, isWanted);
    next = { ...body, after: changes.revision };
    const hasChanges = changes.versions.length > 0 || changes.isMore;
    if (hasChanges || waitMs === 0 || signal.aborted) return changes;
    if (clock.now() >= untilMs) {
      // This fails on a member that is cut off from its cluster, so the reader fails over.
      await site.refresh();
      return changesAfter(site, next, isWanted);
    }
    await longPolls.hold(() => notifier.next(untilMs - clock.now(), signal));
  }
}

/**
 * A reader may send the history hash that came with its revision. Rejects with ERR_COMPACTED if the
 * hash belongs to a history that this site has lost: the reader must then start over.
 */
async function checkHistoryHash(
  site: LocalSite,
  body: Readonly<Record<string, unknown>>,
): Promise<void> {
  if (body['mark'] === undefined || body['mark'] === null) return;
  const { log } = site;
  const after = countOf(body, 'after', 0, Number.MAX_SAFE_INTEGER);
  const historyHash = countOf(body, 'mark', 0, Number.MAX_SAFE_INTEGER);
  const isLost = () => after > log.revision || (log.markAt(after) ?? historyHash) !== historyHash;
  // This member may just be lagging behind its own cluster.
  if (isLost()) await site.refresh();
  if (!isLost()) return;
  const message = `${site.name} has lost the history up to revision ${after}: read all keys again`;
  throw new CoxswainError('ERR_COMPACTED', message);
}

interface JsonChanges {
  readonly site: string;
  /** The revision to resume from. */
  readonly revision: number;
  /** The history hash at `revision`. */
  readonly mark: number | undefined;
  readonly isMore: boolean;
  readonly versions: readonly JsonValue[];
}

function changesAfter(
  site: LocalSite,
  body: Readonly<Record<string, unknown>>,
  isWanted: (version: Version) => boolean,
): JsonChanges {
  const { metadata, log } = site;
  const after = countOf(body, 'after', 0, Number.MAX_SAFE_INTEGER);
  if (after < log.floor) {
    const message =
      `the changes after revision ${after} are no longer stored; the oldest ones follow ` +
      `revision ${log.floor}`;
    throw new CoxswainError('ERR_COMPACTED', message);
  }
  const { namespaces } = metadata;
  const cursor = cursorAt(log, Math.min(after, log.revision));
  const everything = {
    site: log.site,
    checkpoint: { cursor, namespaces },
    lines: {},
    versionVector: {},
    namespaces,
    revision: 0,
    wallMs: 0,
  };
  const { isMore, next, versions } = collectBatch(metadata, everything, limitsOf(body));
  return {
    ...positionAt(log, next.cursor.revision),
    isMore,
    versions: versions.filter(isWanted).map(versionToJson),
  };
}

interface JsonKeys extends JsonChanges {
  /** The last key of the page. The next page starts after it. */
  readonly behind: string | undefined;
}

/** Returns a page of current keys. Changes during a scan follow the revision of its first page. */
function currentKeys(
  { metadata, log }: LocalSite,
  body: Readonly<Record<string, unknown>>,
): JsonKeys {
  const { behind: afterKey = '' } = body;
  const namespace = namespaceIn(metadata, body);
  if (typeof afterKey !== 'string') throw refused('behind', 'a key');
  const { upTo, versions } = readPage(log, { namespace, afterKey }, limitsOf(body));
  const isWanted = wantedBy(body);
  const present = versions.filter((version) => !version.deleted && isWanted(version));
  return {
    ...positionAt(log, log.revision),
    isMore: upTo !== undefined,
    behind: upTo,
    versions: present.map(versionToJson),
  };
}

function namespaceIn(
  { namespaces }: LocalSite['metadata'],
  { namespace }: Readonly<Record<string, unknown>>,
): string {
  if (typeof namespace === 'string' && namespaces.includes(namespace)) return namespace;
  throw refused('keys', `one of the namespaces ${namespaces.join(', ')}`);
}

function positionAt(
  log: SiteLog,
  revision: number,
): Pick<JsonChanges, 'mark' | 'revision' | 'site'> {
  return { site: log.site, revision, mark: log.markAt(revision) };
}

/** A reader may filter the keys by prefix. */
function wantedBy({ prefixes }: Readonly<Record<string, unknown>>): (version: Version) => boolean {
  if (prefixes === undefined || prefixes === null) return () => true;
  const isList = Array.isArray(prefixes) && prefixes.length <= MAX_PREFIXES;
  if (!isList || prefixes.some((each) => typeof each !== 'string')) {
    throw refused('prefixes', `a list of at most ${MAX_PREFIXES} strings`);
  }
  const matches = matcherOf(prefixes);
  return ({ key }) => matches(key);
}

function limitsOf(body: Readonly<Record<string, unknown>>): BatchLimits {
  const maxKeys = Math.max(1, countOf(body, 'limit', 1000, MAX_KEYS));
  return { maxKeys, maxBytes: MAX_BYTES };
}

function countOf(
  body: Readonly<Record<string, unknown>>,
  name: string,
  otherwise: number,
  max: number,
): number {
  const value = body[name] ?? otherwise;
  if (isCount(value) && value <= max) return value;
  throw refused(name, `a whole number from 0 to ${max}`);
}

function toBytes(response: object): Uint8Array {
  return encodeUtf8(JSON.stringify(response));
}

function refused(name: string, accepted: string): CoxswainError {
  return new CoxswainError('ERR_INVALID_OPTION', `'${name}' is refused; accepted: ${accepted}`);
}
