// What a reader of `live` says about itself. The report is a third item in the body of its
// heartbeat's query, which releases up to 0.6.0 ignore.
import { isPlainObject } from '../../lib/check-arguments.ts';
import { clip } from '../../lib/clip.ts';
import { isCount } from './messages.ts';

export interface ReaderReport {
  /** Random. It stays the same when the reader turns to another member. */
  readonly id: string;
  readonly namespace: string;
  /** Any text, which need not be unique. */
  readonly name: string;
  readonly source: string;
  /** The reader has every change up to this revision. */
  readonly revision: number;
  /** True while the reader does not follow the cluster. */
  readonly isStale: boolean;
  /** The first few keys whose values the reader cannot use. */
  readonly ignored: readonly string[];
  readonly ignoredCount: number;
  /** A worker of 0.8.0 reports the missing required keys here, and not in `ignored`. */
  readonly missingKeys?: readonly string[];
  readonly missingCount?: number;
}

export const MAX_READER_NAME = 200;
const MAX_KEYS = 10;
const MAX_KEY_LENGTH = 128;
/** A symbol passes the checks of options, and a proposer that sends no reports overlooks it. */
const REPORT = Symbol('report');

export function withReport<T extends object>(options: T, report: ReaderReport): T {
  return { ...options, [REPORT]: report };
}

export function reportIn(options: object | undefined): ReaderReport | undefined {
  return options && Reflect.get(options, REPORT);
}

/** Cuts a list of keys down to what a report may have. */
export function reportedKeys(keys: Iterable<string>): readonly string[] {
  const first: string[] = [];
  for (const key of keys) if (first.push(clip(key, MAX_KEY_LENGTH - 1)) === MAX_KEYS) break;
  return first;
}

export function isReaderReport(value: unknown): value is ReaderReport {
  if (!isPlainObject(value)) return false;
  const { id, ignored, ignoredCount, isStale, name, namespace, revision, source } = value;
  const { missingCount = 0, missingKeys = [] } = value;
  return (
    isText(id, 64) &&
    isText(namespace, 1400) &&
    isText(name, MAX_READER_NAME) &&
    isText(source, 16) &&
    isCount(revision) &&
    isCount(ignoredCount) &&
    typeof isStale === 'boolean' &&
    areKeys(ignored) &&
    areKeys(missingKeys) &&
    isCount(missingCount)
  );
}

function areKeys(keys: unknown): boolean {
  const isList = Array.isArray(keys) && keys.length <= MAX_KEYS;
  return isList && keys.every((key) => isText(key, MAX_KEY_LENGTH));
}

function isText(value: unknown, maxLength: number): boolean {
  return typeof value === 'string' && value.length <= maxLength;
}
