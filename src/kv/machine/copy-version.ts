// Copies versions that leave the machine, so that a caller who changes one changes nothing else.
import type { Dot, Version } from '../../versions/index.ts';

type MutableVersion<V> = { -readonly [Field in keyof Version<V>]: Version<V>[Field] };

export function copyVersion(version: Version): Version {
  const { content } = version;
  return withContent(version, content && copyBytes(content));
}

/** Returns a copy with another content. Naming each field is faster than spreading the version. */
export function withContent<V>(version: Version, content: V | undefined): Version<V> {
  const { expiresAt, labels, lease, parents, reason, rolledBackTo, settled, stamp } = version;
  const { ctx, dot, hlc } = stamp;
  const copy: MutableVersion<V> = {
    key: version.key,
    namespace: version.namespace,
    version: version.version,
    revision: version.revision,
    content,
    contentType: version.contentType,
    deleted: version.deleted,
    checksum: version.checksum,
    checksumAlgorithm: version.checksumAlgorithm,
    kind: version.kind,
    parents: parents.map(copyDot),
    createdAt: version.createdAt,
    createdBy: version.createdBy,
    stamp: { dot: copyDot(dot), ctx: { ...ctx }, hlc },
  };
  if (rolledBackTo !== undefined) copy.rolledBackTo = rolledBackTo;
  if (reason !== undefined) copy.reason = reason;
  if (labels !== undefined) copy.labels = { ...labels };
  if (expiresAt !== undefined) copy.expiresAt = expiresAt;
  if (lease !== undefined) copy.lease = lease;
  if (settled !== undefined) copy.settled = settled;
  return copy;
}

function copyDot({ revision, site }: Dot): Dot {
  return { site, revision };
}

/** `slice` of a Buffer copies nothing, so Buffers are copied in another way. */
function copyBytes(bytes: Uint8Array): Uint8Array {
  return Buffer.isBuffer(bytes) ? Buffer.from(bytes) : bytes.slice();
}
