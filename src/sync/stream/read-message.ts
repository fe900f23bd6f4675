// Checks every field of a message from another site, before anything of it is remembered. The
// limits are above what any site sends. Versions are checked later, one by one, because a malformed
// version must not keep the others back.
import { isPlainObject } from '../../lib/check-arguments.ts';
import { isSiteId, type Vector, type Version } from '../../versions/index.ts';
import type { Checkpoint, Cursor, Scan } from './checkpoint.ts';
import { isWholeComparing } from './comparing.ts';
import {
  checked,
  type FieldReader,
  type FieldReaders,
  listOf,
  objectOf,
  optional,
  pairOf,
} from './field-readers.ts';
import type {
  BatchLimits,
  Compare,
  Digests,
  Find,
  RangeDigest,
  RequestBody,
  ScanPage,
  SiteHeader,
  SyncRequest,
  SyncResponse,
  VersionBatch,
} from './messages.ts';

/** In UTF-16 units. A key or a namespace has at most 1,400 bytes. */
const MAX_NAME = 2048;
const MAX_NAMESPACES = 10_000;
const MAX_SITES = 1000;
const MAX_MARKS = 1000;
const MAX_RUNS = 64;
const MAX_KEYS = 1000;

const QUESTION = 'a question between sites:';
const ANSWER = 'an answer from another site:';

const isCount = (value: unknown) => Number.isSafeInteger(value) && (value as number) >= 0;
const isSite = (value: unknown) => typeof value === 'string' && isSiteId(value);
const isName = (value: unknown) => typeof value === 'string' && value.length <= MAX_NAME;

const COUNT = checked<number>('a whole number from 0', isCount);
const WHOLE = checked<number>('a whole number', Number.isSafeInteger);
const NUMBER = checked<number>('a number', Number.isFinite);
const BOOLEAN = checked<boolean>('true or false', (value) => typeof value === 'boolean');
const BYTES = checked<Uint8Array>('bytes', (value) => value instanceof Uint8Array);
const SITE = checked<string>('a site as name@epoch', isSite);
const NAME = checked<string>(`a string of at most ${MAX_NAME} characters`, isName);
const NAMESPACES = listOf(NAME, MAX_NAMESPACES);
const FLAG: FieldReader<true | undefined> = (value, path) =>
  optional(BOOLEAN)(value, path) || undefined;
const SAME = listOf(pairOf(NAME, NAME), MAX_RUNS);

function vectorOf(isNumber: (value: unknown) => boolean): FieldReader<Vector> {
  return checked(`a whole number for each of at most ${MAX_SITES} sites`, (value) => {
    if (!isPlainObject(value)) return false;
    const sites = Object.keys(value);
    return sites.length <= MAX_SITES && sites.every((id) => isSiteId(id) && isNumber(value[id]));
  });
}

const KNOWN = vectorOf(isCount);
const TIPS = optional(vectorOf(Number.isSafeInteger));
const CURSOR = objectOf<Cursor>({ site: SITE, revision: COUNT, mark: WHOLE });
const SCAN: FieldReaders<Scan> = { namespace: NAME, behind: NAME };
const PLACE = objectOf<Checkpoint>({
  cursor: CURSOR,
  scan: optional(objectOf(SCAN)),
  namespaces: NAMESPACES,
});
const DIGESTS = objectOf<Digests>({
  runs: listOf(objectOf<RangeDigest>({ upTo: NAME, digest: NUMBER }), MAX_RUNS),
  isAll: BOOLEAN,
});

const STANDING = objectOf<SiteHeader>({
  site: SITE,
  run: optional(COUNT),
  held: optional(PLACE),
  known: KNOWN,
  tips: TIPS,
  digests: optional(DIGESTS),
  namespaces: NAMESPACES,
  revision: COUNT,
  wallMs: WHOLE,
  marks: optional(listOf(CURSOR, MAX_MARKS)),
});

const PACKED_BATCH = objectOf<Omit<VersionBatch, 'block' | 'versions'> & { versions: Uint8Array }>({
  after: optional(PLACE),
  next: PLACE,
  known: optional(KNOWN),
  tips: TIPS,
  page: optional(
    objectOf<ScanPage>({
      ...SCAN,
      upTo: optional(NAME),
      same: SAME,
      known: KNOWN,
      revision: COUNT,
    }),
  ),
  isMore: BOOLEAN,
  floor: COUNT,
  transactions: optional(COUNT),
  versions: BYTES,
});

const HEADER = { standing: STANDING, wantsMarks: optional(BOOLEAN) };

type Fields<Type> = FieldReaders<Omit<Extract<RequestBody, { type: Type }>, 'batch' | 'type'>>;

const QUESTIONS: { readonly [Type in RequestBody['type']]: Fields<Type> } = {
  meet: { waitMs: optional(NUMBER), above: optional(COUNT) },
  pull: { limits: objectOf<BatchLimits>({ maxKeys: COUNT, maxBytes: COUNT }), waitMs: NUMBER },
  push: { to: optional(COUNT) },
  compare: { summary: BYTES, plan: optional(BYTES) },
  cells: { sketch: COUNT, from: COUNT, to: COUNT },
  find: {
    hashes: BYTES,
    planId: optional(COUNT),
    names: optional(listOf(pairOf(NAME, listOf(NAME, MAX_KEYS)), MAX_KEYS)),
    isWhole: FLAG,
  },
  range: { ...SCAN, digests: DIGESTS },
};
const TYPE = checked<RequestBody['type']>(
  `one of ${Object.keys(QUESTIONS).join(', ')}`,
  (value) => {
    return typeof value === 'string' && Object.hasOwn(QUESTIONS, value);
  },
);
const TYPED = objectOf({ type: TYPE });
const COMPARING = checked<SyncRequest>(`a summary, or at most ${MAX_KEYS} keys`, (question) =>
  isWholeComparing(question as Compare | Find),
);

/** Decodes the versions in a block. */
export type ReadBlock = (block: Uint8Array) => readonly Version[];

/** Throws ERR_FRAME, which names the field. */
export function readRequest(message: unknown, readBlock: ReadBlock): SyncRequest {
  const { type } = TYPED(message, QUESTION);
  const batch = type === 'push' ? { batch: batchReader(readBlock) } : {};
  const readers = { type: TYPE, ...HEADER, ...QUESTIONS[type], ...batch };
  const question = objectOf<object>(readers)(message, QUESTION) as SyncRequest;
  return type === 'compare' || type === 'find' ? COMPARING(question, QUESTION) : question;
}

/** Throws ERR_FRAME, which names the field. */
export function readResponse(message: unknown, readBlock: ReadBlock): SyncResponse {
  const answer = objectOf<SyncResponse>({
    ...HEADER,
    batch: optional(batchReader(readBlock)),
    isEqual: FLAG,
    isReading: FLAG,
    plan: optional(BYTES),
    cells: optional(BYTES),
    sketch: optional(COUNT),
    found: optional(BYTES),
    same: optional(SAME),
    upTo: optional(NAME),
  })(message, ANSWER);
  if (answer.cells !== undefined) COUNT(answer.sketch, `${ANSWER} sketch`);
  return answer;
}

function batchReader(readBlock: ReadBlock): FieldReader<VersionBatch> {
  return (value, path) => {
    const { versions: block, ...batch } = PACKED_BATCH(value, path);
    return { ...batch, versions: readBlock(block), block };
  };
}
