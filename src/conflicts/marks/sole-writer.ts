// A fast path for the usual key: a small object that only one site has written. Its marks have no
// doubts and are ordered by revision, so they can stay the numbers that `marks-label.ts` describes.
// The label is exactly the one that `deriveInSteps` and `labelsOfMarks` would give.
import { hybridTimeMs, type Version } from '../../versions/index.ts';
import { mayHaveFields } from '../../versions/internal.ts';
import { isEqual, isFields } from '../json.ts';
import { parseContent } from '../parse-content.ts';
import {
  FIRST,
  FORMAT,
  freeLabels,
  hashOf,
  inLabels,
  LABEL_BYTES,
  type Labels,
  ownerOf,
  pushRuns,
  withFlag,
} from './marks-label.ts';
import { NumberReader, numbersToText } from './number-text.ts';

interface MarkedWrite {
  readonly revision: number;
  readonly ms: number;
  /** The counter of the hybrid time, with the flag for vagueness. */
  readonly counter: number;
}

interface FlatMarks {
  /** The oldest first. Only the oldest may be vague. */
  readonly writes: MarkedWrite[];
  /** For each part, in the order of `marksIn`, an index of `writes`. */
  parts: readonly number[];
}

/** The fast path never pauses, so it compares at most this much. */
const MAX_BYTES = 32 * 1024;

/** `chain` is from a `MarksChain`. Undefined if the general derivation is needed. @internal */
export function marksOfSoleWriter(chain: readonly Version[]): Labels | undefined {
  if (chain.length < 2 || !isSimple(chain)) return undefined;
  const oldest = chain[chain.length - 1] as Version;
  let before = parseContent(oldest);
  const marks = before === undefined ? undefined : flatMarksOf(oldest, countParts(before));
  if (marks === undefined) return undefined;
  for (let at = chain.length - 2; at >= 0; at--) {
    const version = chain[at] as Version;
    const value = parseContent(version);
    if (value === undefined) return undefined;
    const changes = new PartChanges(marks.parts, marks.writes.push(writeOf(version, false)) - 1);
    changes.compare(value, before);
    marks.parts = changes.parts;
    before = value;
  }
  const text = labelOf(chain[0] as Version, marks);
  return text.length <= LABEL_BYTES ? inLabels(text) : undefined;
}

function isSimple(chain: readonly Version[]): boolean {
  const { labels, stamp: newest } = chain[0] as Version;
  let bytes = 0;
  let next: Version['stamp'] | undefined;
  for (const version of chain) {
    const { ctx, dot, hlc } = version.stamp;
    for (const site in ctx) if (site !== newest.dot.site) return false;
    if (ctx[dot.site] !== dot.revision || version.settled || !mayHaveFields(version)) return false;
    if (next !== undefined && (hlc > next.hlc || dot.revision >= next.dot.revision)) return false;
    bytes += version.content?.length ?? 0;
    next = version.stamp;
  }
  return bytes <= MAX_BYTES && (labels === undefined || freeLabels(labels) > 0);
}

function writeOf({ stamp: { dot, hlc } }: Version, isVague: boolean): MarkedWrite {
  const counter = withFlag(Number.parseInt(hlc.slice(12), 16), isVague);
  return { revision: dot.revision, ms: hybridTimeMs(hlc), counter };
}

function headOf(version: Version): number[] {
  const { revision, site } = version.stamp.dot;
  return [ownerOf(version), 1, hashOf(site), revision, 0];
}

function flatMarksOf(version: Version, count: number): FlatMarks | undefined {
  const text = version.labels?.[FIRST];
  if (text === undefined) {
    const writes = [writeOf(version, version.parents.length > 0)];
    return { writes, parts: new Array<number>(count).fill(0) };
  }
  if (!text.startsWith(FORMAT) || text.length >= LABEL_BYTES) return undefined;
  const reader = new NumberReader(text, FORMAT.length);
  try {
    for (const number of headOf(version)) if (reader.next() !== number) return undefined;
    const writes = readWrites(reader, writeOf(version, true));
    const parts = writes && readParts(reader, writes.length, count);
    return writes && parts && { writes, parts };
  } catch {
    return undefined;
  }
}

/** Undefined unless the writes ascend, and none is later than `own`. */
function readWrites(reader: NumberReader, own: MarkedWrite): MarkedWrite[] | undefined {
  const writes: MarkedWrite[] = [];
  let revision = 0;
  let ms = 0;
  for (let left = reader.next(); left > 0; left--) {
    const step = reader.next();
    const stepMs = reader.next() / 2;
    const counter = reader.next();
    revision += step;
    ms += stepMs;
    if (step === 0 || revision > own.revision || !Number.isInteger(stepMs)) return undefined;
    if (ms > own.ms || counter > (ms === own.ms ? own.counter : 0x1_ffff)) return undefined;
    if (writes.push({ revision, ms, counter }) > 1 && counter % 2 === 1) return undefined;
  }
  return writes;
}

function readParts(reader: NumberReader, writes: number, count: number): number[] | undefined {
  const parts: number[] = [];
  while (parts.length < count) {
    const number = reader.next();
    const write = Math.floor(number / 2) - 1;
    const end = parts.length + (number % 2 === 1 ? reader.next() : 1);
    if (write < 0 || write >= writes || end === parts.length || end > count) return undefined;
    while (parts.length < end) parts.push(write);
  }
  return reader.isAtEnd ? parts : undefined;
}

/** Leaves out the writes that no part has any more. */
function labelOf(version: Version, { parts, writes }: FlatMarks): string {
  const numbers = headOf(version);
  const countAt = numbers.push(0) - 1;
  const places = writes.map(() => 0);
  for (const write of parts) places[write] = 1;
  let count = 0;
  let last: MarkedWrite = { revision: 0, ms: 0, counter: 0 };
  for (let at = 0; at < writes.length; at++) {
    if (places[at] === 0) continue;
    const write = writes[at] as MarkedWrite;
    const stepMs = withFlag(write.ms - last.ms, false);
    numbers.push(write.revision - last.revision, stepMs, write.counter);
    places[at] = ++count;
    last = write;
  }
  numbers[countAt] = count;
  const placed = parts.map((write) => places[write] ?? 0);
  pushRuns(numbers, placed);
  return FORMAT + numbersToText(numbers);
}

function countParts(value: unknown): number {
  let count = 1;
  if (isFields(value)) for (const name of Object.keys(value)) count += countParts(value[name]);
  return count;
}

/** Like `markChanges`, for marks in a flat list. */
class PartChanges {
  readonly parts: number[] = [];
  readonly #old: readonly number[];
  readonly #own: number;
  #at = 0;

  constructor(old: readonly number[], own: number) {
    this.#old = old;
    this.#own = own;
  }

  compare(value: unknown, before: unknown): void {
    if (value !== before && isFields(value) && isFields(before)) {
      this.#keep();
      for (const name of namesOf(Object.keys(value), Object.keys(before))) {
        if (!Object.hasOwn(before, name)) this.#add(value[name]);
        else if (Object.hasOwn(value, name)) this.compare(value[name], before[name]);
        else this.#at += countParts(before[name]);
      }
    } else if (isEqual(value, before)) this.#keep();
    else {
      this.#at += countParts(before);
      this.#add(value);
    }
  }

  #keep(): void {
    this.parts.push(this.#old[this.#at++] ?? 0);
  }

  #add(value: unknown): void {
    for (let left = countParts(value); left > 0; left--) this.parts.push(this.#own);
  }
}

/** The names of both objects, sorted. */
function namesOf(names: string[], others: readonly string[]): readonly string[] {
  const areSame = others.every((name, at) => name === names[at]);
  return (areSame ? names : [...new Set([...names, ...others])]).sort();
}
