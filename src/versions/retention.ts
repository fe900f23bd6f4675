// Decides how many versions of a key are kept. The newest version always stays.

/** A limit that is left out does not apply. */
export interface RetentionPolicy {
  /** The number of versions to keep, including the newest. */
  readonly maxVersions?: number;
  /** How long to keep a version after the next one has replaced it. */
  readonly maxAgeMs?: number;
  /** The bytes of content to keep, including the newest version. */
  readonly maxBytes?: number;
}

/**
 * The fields of a version that decide how long it is kept.
 *
 * @internal
 */
export interface RetainedVersion {
  readonly createdAt: number;
  readonly bytes: number;
}

/**
 * Returns how many of the newest versions are kept. `history` holds the versions of one key, the
 * newest first. When one version exceeds a limit, all older ones go with it, so the rest has no
 * gaps.
 *
 * @internal
 */
export function countRetained(
  history: Iterable<RetainedVersion>,
  policy: RetentionPolicy,
  nowMs: number,
): number {
  const { maxAgeMs = Infinity, maxBytes = Infinity, maxVersions = Infinity } = policy;
  let count = 0;
  let bytes = 0;
  let next: RetainedVersion | undefined;
  for (const version of history) {
    bytes += version.bytes;
    // A version from another site may be older than the version that it has replaced.
    const replacedAt = Math.max(next?.createdAt ?? nowMs, version.createdAt);
    const isOld = nowMs - replacedAt > maxAgeMs;
    if (next !== undefined && (isOld || bytes > maxBytes || count >= maxVersions)) return count;
    next = version;
    count++;
  }
  return count;
}
