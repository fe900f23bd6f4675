// Versions with anything that a version may have.
import type { Dot, Version, VersionKind } from 'coxswain/versions';
import * as fc from 'fast-check';

const counts = fc.oneof(fc.nat({ max: 200 }), fc.maxSafeNat()).map((value) => Math.max(1, value));
const texts = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.constantFrom('', 'user:1', 'user:12', '__proto__', 'grüße', '\uFEFFa', '🚣'),
);
const sites = fc.constantFrom('eu@1', 'us@1', 'us@2', 'constructor@1', 'süd@🚣');
const dots: fc.Arbitrary<Dot> = fc.record({ site: sites, revision: counts });
const hex = (length: number) =>
  fc.string({ unit: fc.constantFrom(...'0123456789abcdef'), minLength: length, maxLength: length });

const stamps = fc
  .record({ dot: dots, others: fc.dictionary(sites, counts), hlc: hex(16) })
  .map(({ dot, hlc, others }) => {
    const seen = others[dot.site] ?? 0;
    return { dot, ctx: { ...others, [dot.site]: Math.max(seen, dot.revision) }, hlc };
  });

const optional = fc.record(
  {
    contentType: texts,
    reason: texts,
    labels: fc.dictionary(texts, texts),
    settled: fc.constant<true>(true),
  },
  { requiredKeys: [] },
);

export const anyVersion: fc.Arbitrary<Version> = fc
  .record({
    fixed: fc.record({
      key: texts,
      namespace: texts,
      version: counts,
      revision: counts,
      parents: fc.array(dots, { maxLength: 3 }),
      createdAt: fc.maxSafeNat(),
      createdBy: texts,
      stamp: stamps,
    }),
    optional,
    kind: fc.constantFrom<VersionKind>('write', 'delete', 'rollback', 'merge', 'import'),
    isDeleted: fc.boolean(),
    isLong: fc.boolean(),
    checksum: hex(64),
    content: fc.oneof(
      fc.uint8Array(),
      fc.json().map((text) => new TextEncoder().encode(text)),
    ),
    rolledBackTo: counts,
  })
  .map(({ checksum, content, fixed, isDeleted, isLong, kind, optional, rolledBackTo }) => {
    const deleted = isDeleted || kind === 'delete';
    return {
      ...fixed,
      ...optional,
      kind,
      deleted,
      content: deleted ? undefined : content,
      checksum: isLong ? checksum : checksum.slice(0, 16),
      checksumAlgorithm: isLong ? 'sha256' : 'xxh64',
      ...(kind === 'rollback' ? { rolledBackTo } : {}),
    };
  });
