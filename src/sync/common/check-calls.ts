// Checks the options and arguments of the classes for sync. Callers often create these
// classes with the same options object, so each class accepts the options of all. KvClient checks
// its own.
import {
  ANYTHING,
  checkArgument,
  checkOptions,
  isObject,
  MAX_TIMER_MS,
  oneOf,
  type Rule,
  type Rules,
  TEXT,
  WAIT,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { DETECTOR } from '../../lib/sync-rules.ts';

const OPTIONS: Rules = {
  proposer: withMethods('propose', 'read'),
  namespace: TEXT,
  codec: withMethods('encode', 'decode'),
  by: TEXT,
  machine: ANYTHING,
  maxConflicts: wholeNumber(1),
  maxConflictBytes: wholeNumber(1),
  logger: withMethods('info', 'warn'),
  detector: DETECTOR,
  // `checkResolver` checks it.
  resolver: ANYTHING,
  resolverTimeoutMs: wholeNumber(1, MAX_TIMER_MS),
  clock: withMethods('after'),
};

/** The member that serves the read checks `consistency`. */
const READ: Rules = { ...WAIT, consistency: ANYTHING };

const VERSION: Rule = {
  accepted: 'a version, with its key, namespace, version, revision, checksum and stamp',
  accepts: (value) => {
    if (!isObject(value)) return false;
    const stamp: unknown = Reflect.get(value, 'stamp');
    const isStamped = isObject(stamp) && isObject(Reflect.get(stamp, 'ctx'));
    return isStamped && isObject(Reflect.get(stamp, 'dot')) && 'key' in value;
  },
};

/** Each of these checks throws ERR_INVALID_OPTION. */
export function checkClass(name: string, options: unknown): void {
  checkOptions(name, options, OPTIONS);
  const { namespace, proposer } = options as { namespace?: unknown; proposer?: unknown };
  checkArgument(`${name}: proposer`, proposer, withMethods('propose', 'read'));
  checkArgument(`${name}: namespace`, namespace, TEXT);
}

export function checkWait(call: string, options: unknown = {}, more: Rules = {}): void {
  checkOptions(call, options, { ...more, ...WAIT });
}

export function checkRead(call: string, options: unknown, more: Rules = {}): void {
  checkOptions(call, options, { ...more, ...READ });
}

export function checkKey(call: string, key: unknown): void {
  checkArgument(`${call}: key`, key, TEXT);
}

/** The number is required, because leaving it out would mean the current version. */
export function checkNumber(call: string, version: unknown): void {
  checkArgument(`${call}: version`, version, wholeNumber(0));
}

export function checkVersions(call: string, ...versions: readonly unknown[]): void {
  for (const version of versions) checkArgument(`${call}: version`, version, VERSION);
}

/** The versions themselves are checked one by one. */
export function checkPlan(versions: unknown, known: unknown): void {
  const list = { accepted: 'a list of versions', accepts: Array.isArray };
  checkArgument('plan: versions', versions, list);
  const vector = { accepted: 'a vector, such as {}', accepts: isObject };
  checkArgument('plan: known', known, vector);
}

/** Checks a person's decision. A misspelt field must not count as one that was left out. */
export function checkResolve(stored: unknown, decision: unknown, options: unknown): void {
  const isStored = isObject(stored) && 'id' in stored && 'revision' in stored && 'isOpen' in stored;
  const accepted = "a conflict from this store's get, list or about";
  checkArgument('resolve: conflict', stored, { accepted, accepts: () => isStored });
  const type = oneOf('source', 'target', 'merged', 'both');
  checkOptions('resolve: decision', decision, { type, by: TEXT, value: ANYTHING, reason: TEXT });
  const decided = decision as { readonly type?: unknown; readonly by?: unknown };
  checkArgument('resolve: decision.type', decided.type, type);
  checkArgument('resolve: decision.by', decided.by, TEXT);
  if (decided.type === 'merged' && !('value' in decided)) {
    const value = { accepted: 'the merged value; undefined deletes the key', accepts: () => false };
    checkArgument('resolve: decision.value', 'missing', value);
  }
  checkWait('resolve', options, { reason: TEXT });
}
