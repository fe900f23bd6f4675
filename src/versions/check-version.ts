// Checks a version from another site and copies it field by field. An error names the wrong field.
//
// A KvMachine returns these messages as the result of a command. Results must be equal on every
// member, whatever its release, so the texts must not change.
import { CoxswainError } from '../errors.ts';
import { isHybridTime } from './hybrid-clock.ts';
import type { Stamp } from './stamp.ts';
import { covers, type Dot, isSiteId } from './vector.ts';
import { type ChecksumAlgorithm, NO_PARENTS, type Version, type VersionKind } from './version.ts';

type UncheckedFields = Readonly<Record<string, unknown>>;

const CHECKSUMS: Readonly<Record<ChecksumAlgorithm, RegExp>> = {
  xxh64: /^[0-9a-f]{16}$/,
  sha256: /^[0-9a-f]{64}$/,
};
/** The most sites that may have written one key. A site counts once for each of its epochs. */
const MAX_SITES = 1000;
const KINDS: readonly VersionKind[] = ['write', 'delete', 'rollback', 'merge', 'import'];

/**
 * Returns a copy of `input` with the fields of a version and no others. The content is not copied.
 * Throws ERR_VERSION_RECORD, which names the field. It checks the form of the checksum, but not
 * whether the checksum fits the content.
 */
export function checkVersion(input: unknown): Version {
  const record = fieldsOf(input, 'it');
  const deleted = typeof record['deleted'] === 'boolean' ? record['deleted'] : undefined;
  if (deleted === undefined) throw refused('deleted', 'true or false');
  const kind = oneOf(record['kind'], 'kind', KINDS);
  if (kind === 'delete' && !deleted) throw refused('kind', 'delete only of what is deleted');
  const algorithm = oneOf(record['checksumAlgorithm'], 'checksumAlgorithm', ['xxh64', 'sha256']);
  const checksum = textOf(record['checksum'], 'checksum');
  if (!CHECKSUMS[algorithm].test(checksum)) throw refused('checksum', `hex digits of ${algorithm}`);
  const version: { -readonly [Field in keyof Version]: Version[Field] } = {
    key: textOf(record['key'], 'key'),
    namespace: textOf(record['namespace'], 'namespace'),
    version: countOf(record['version'], 'version', 1),
    revision: countOf(record['revision'], 'revision', 1),
    content: contentOf(record['content'], deleted),
    deleted,
    checksum,
    checksumAlgorithm: algorithm,
    kind,
    parents: parentsOf(record['parents']),
    createdAt: countOf(record['createdAt'], 'createdAt', 0),
    createdBy: textOf(record['createdBy'], 'createdBy'),
    stamp: stampOf(record['stamp']),
  };
  // Spreading optional fields would take as long as everything above.
  const { contentType, labels, reason, rolledBackTo, settled } = record;
  if (kind === 'rollback') version.rolledBackTo = countOf(rolledBackTo, 'rolledBackTo', 1);
  else if (rolledBackTo !== undefined)
    throw refused('rolledBackTo', 'none, since it is no rollback');
  if (contentType !== undefined) version.contentType = textOf(contentType, 'contentType');
  if (reason !== undefined) version.reason = textOf(reason, 'reason');
  if (labels !== undefined) version.labels = labelsOf(labels, 'labels');
  if (settled !== undefined) version.settled = trueOf(settled, 'settled');
  return version;
}

/**
 * True only for a version that `checkVersion` accepts. It copies nothing, so it is much faster, but
 * it only knows the versions that are usual. Ask `checkVersion` about all others.
 *
 * @internal
 */
export function isUsualVersion(input: Version): boolean {
  if (typeof input !== 'object' || input === null) return false;
  const { content, contentType, deleted, kind, labels, parents, reason, stamp } = input;
  const isContent = deleted === false && content instanceof Uint8Array;
  if (!isContent || (kind !== 'write' && kind !== 'merge')) return false;
  if (labels !== undefined || reason !== undefined || !Array.isArray(parents)) return false;
  if (input.rolledBackTo !== undefined || input.settled !== undefined) return false;
  if (contentType !== undefined && typeof contentType !== 'string') return false;
  const { checksum, checksumAlgorithm, createdAt, createdBy, key, namespace } = input;
  return (
    typeof key === 'string' &&
    typeof namespace === 'string' &&
    typeof createdBy === 'string' &&
    checksumAlgorithm === 'xxh64' &&
    typeof checksum === 'string' &&
    CHECKSUMS.xxh64.test(checksum) &&
    isCount(input.version, 1) &&
    isCount(input.revision, 1) &&
    isCount(createdAt, 0) &&
    parents.length === 0 &&
    isUsualStamp(stamp)
  );
}

/** The stamp of a key that only one site has written. */
function isUsualStamp(stamp: Stamp): boolean {
  const { ctx, dot, hlc } = stamp ?? {};
  if (typeof dot !== 'object' || dot === null || typeof ctx !== 'object' || ctx === null) {
    return false;
  }
  const { revision, site } = dot;
  let sites = 0;
  for (const each in ctx) if (++sites > 1 || each !== site || ctx[each] !== revision) return false;
  const isDot = sites === 1 && isCount(revision, 1) && isSiteId(site);
  return isDot && typeof hlc === 'string' && isHybridTime(hlc);
}

function stampOf(input: unknown): Stamp {
  const fields = fieldsOf(input, 'stamp');
  const dot = dotOf(fields['dot'], 'stamp.dot');
  const known = fieldsOf(fields['ctx'], 'stamp.ctx');
  const sites = Object.keys(known);
  if (sites.length > MAX_SITES) throw refused('stamp.ctx', `at most ${MAX_SITES} sites`);
  const ctx: Record<string, number> = {};
  for (const site of sites) {
    // Most versions know only their own site, which was checked with the dot.
    const revision = known[site === dot.site ? site : siteOf(site, 'stamp.ctx')];
    if (!isCount(revision, 1)) throw refusedCount(`stamp.ctx['${site}']`, 1);
    ctx[site] = revision;
  }
  if (!covers(ctx, dot)) throw refused('stamp.ctx', 'one that covers stamp.dot');
  const hlc = textOf(fields['hlc'], 'stamp.hlc');
  if (!isHybridTime(hlc)) throw refused('stamp.hlc', '16 hex digits');
  return { dot, ctx, hlc };
}

function parentsOf(input: unknown): readonly Dot[] {
  const parents = listOf(input, 'parents');
  return parents.length === 0 ? NO_PARENTS : parents.map((dot, at) => dotOf(dot, `parents[${at}]`));
}

function dotOf(input: unknown, name: string): Dot {
  const { revision, site } = fieldsOf(input, name);
  // The names are put together only for an error, because that would take most of the time.
  if (typeof site === 'string' && isSiteId(site) && isCount(revision, 1)) return { site, revision };
  return { site: siteOf(site, `${name}.site`), revision: countOf(revision, `${name}.revision`, 1) };
}

function siteOf(input: unknown, name: string): string {
  if (typeof input === 'string' && isSiteId(input)) return input;
  throw refused(name, 'sites as name@epoch');
}

function contentOf(input: unknown, deleted: boolean): Uint8Array | undefined {
  if (deleted && (input === undefined || input === null)) return undefined;
  if (!deleted && input instanceof Uint8Array) return input;
  throw refused('content', deleted ? 'none, since it is deleted' : 'bytes');
}

function labelsOf(input: unknown, name: string): Readonly<Record<string, string>> {
  const labels = { ...fieldsOf(input, name) };
  for (const label of Object.keys(labels)) textOf(labels[label], name);
  return labels as Record<string, string>;
}

function trueOf(input: unknown, name: string): true {
  if (input === true) return true;
  throw refused(name, 'true, or nothing');
}

function oneOf<T extends string>(input: unknown, name: string, choices: readonly T[]): T {
  if (choices.includes(input as T)) return input as T;
  throw refused(name, `one of ${choices.join(', ')}`);
}

function countOf(input: unknown, name: string, least: number): number {
  if (isCount(input, least)) return input;
  throw refusedCount(name, least);
}

function isCount(input: unknown, least: number): input is number {
  return typeof input === 'number' && Number.isSafeInteger(input) && input >= least;
}

function refusedCount(name: string, least: number): CoxswainError {
  return refused(name, `a whole number from ${least}`);
}

function textOf(input: unknown, name: string): string {
  if (typeof input === 'string') return input;
  throw refused(name, 'a text');
}

function listOf(input: unknown, name: string): readonly unknown[] {
  if (Array.isArray(input)) return input;
  throw refused(name, 'a list');
}

function fieldsOf(input: unknown, name: string): UncheckedFields {
  if (typeof input === 'object' && input !== null && !Array.isArray(input))
    return input as UncheckedFields;
  throw refused(name, 'an object');
}

function refused(name: string, accepted: string): CoxswainError {
  const message = `a version from elsewhere is refused for ${name}; accepted: ${accepted}`;
  return new CoxswainError('ERR_VERSION_RECORD', message);
}
