// All writes of a run by revision, as they were first applied. Every member, watcher and client is
// compared with it. It knows every value that a key can have, and forgets nothing.
import { isDeepStrictEqual } from 'node:util';
import {
  jsonValues,
  type KvEvent,
  type KvMachine,
  type Transaction,
} from '../../../../src/kv/index.ts';
import type { Version } from '../../../../src/versions/index.ts';
import type { NodesPlan } from './plan.ts';

/** Clients write the name of their call as content, and also give it as the reason. */
export type Text = Version<string>;
/** The place of a write of a key. */
export type Place = Pick<Text, 'revision' | 'version'>;
type IsWatched = (version: Text) => boolean;

/** The namespace of all keys. */
export const NAMESPACE = 'sim';
const codec = jsonValues<string>();

export class Chronicle {
  /** The first one has revision 1. */
  readonly versions: Text[] = [];
  /** The revision at which each one's transaction ends. */
  readonly #ends: number[] = [];
  /** By key. A new history begins after a deletion was forgotten. */
  readonly #histories = new Map<string, Text[]>();
  readonly #settings: NodesPlan['keys'];

  constructor(settings: NodesPlan['keys']) {
    this.#settings = settings;
  }

  get revision(): number {
    return this.versions.length;
  }

  /**
   * A member has applied this transaction after the revision `before`. Returns what is wrong with
   * it.
   */
  add(before: number, { revision, versions }: Transaction): string | undefined {
    const texts = versions.map(decoded);
    const isWhole = revision === before + texts.length && before <= this.revision;
    if (!isWhole || texts.some((text, at) => text.revision !== before + at + 1)) {
      return `revisions are missing between ${before} and ${revision}`;
    }
    if (before < this.revision) {
      const isSame = this.#ends[before] === revision;
      if (isSame && isDeepStrictEqual(texts, this.versions.slice(before, revision))) return;
      return `revision ${revision} is not what was written first: ${JSON.stringify(texts)}`;
    }
    const wrong = texts.find((text) => !this.#isRight(text));
    if (wrong !== undefined) return `this does not follow: ${JSON.stringify(wrong)}`;
    for (const text of texts) {
      const history = this.#historyOf(text.key);
      this.#histories.set(text.key, history);
      history.push(text);
    }
    this.versions.push(...texts);
    this.#ends.push(...texts.map(() => revision));
    return undefined;
  }

  /** The next event that a watcher must receive. */
  next(after: number, isWatched: IsWatched): KvEvent<string> | undefined {
    let at = after;
    for (let text = this.versions[at]; text !== undefined && !isWatched(text);) {
      text = this.versions[++at];
    }
    const revision = this.#ends[at];
    if (revision === undefined) return undefined;
    return { revision, versions: this.versions.slice(at, revision).filter(isWatched) };
  }

  /** What is wrong with the keys at a revision. */
  findFaultAt(revision: number, machine: KvMachine): string | undefined {
    const query = { type: 'list', namespace: NAMESPACE, prefix: '', limit: 1000 } as const;
    const found = machine.query({ ...query, revision }).versions.map(decoded);
    const latest = new Map(this.versions.slice(0, revision).map((text) => [text.key, text]));
    const current = [...latest.values()].filter(({ deleted }) => !deleted);
    current.sort((one, other) => (one.key < other.key ? -1 : 1));
    if (isDeepStrictEqual(found, current)) return undefined;
    return `at revision ${revision} there is ${JSON.stringify(found)}`;
  }

  /** What is wrong with a state machine that has applied everything. */
  findFault(machine: KvMachine): string | undefined {
    const { keepRevisions, keepVersions } = this.#settings;
    if (machine.revision !== this.revision) return `it ends at revision ${machine.revision}`;
    for (const key of this.#histories.keys()) {
      const name = { namespace: NAMESPACE, key };
      const { versions } = machine.query({ type: 'history', ...name, limit: 10_000 });
      const all = this.#historyOf(key);
      const isEnough = versions.length >= Math.min(keepVersions, all.length);
      const last = all.slice(all.length - versions.length).reverse();
      if (isEnough && isDeepStrictEqual(versions.map(decoded), last)) continue;
      return `the history of ${key} is ${JSON.stringify(versions.map(decoded))}`;
    }
    const floor = Math.max(0, this.revision - keepRevisions);
    return this.findFaultAt(floor, machine) ?? this.findFaultAt(this.revision, machine);
  }

  #historyOf(key: string): Text[] {
    const history = this.#histories.get(key) ?? [];
    const last = history.at(-1);
    if (last?.deleted !== true) return history;
    const end = this.#ends[last.revision - 1] ?? 0;
    return end <= this.revision - this.#settings.keepRevisions ? [] : history;
  }

  #isRight({ content, createdBy, key, kind, reason, rolledBackTo, version }: Text): boolean {
    const history = this.#historyOf(key);
    // When a lease ends, it deletes the keys that were written with it and not written again.
    if (createdBy.startsWith('lease ') && leaseOf(history, history.length) !== createdBy)
      return false;
    const old = history[(rolledBackTo ?? 0) - 1];
    const expected = kind === 'write' ? reason : kind === 'rollback' ? old?.content : undefined;
    return version === history.length + 1 && content === expected;
  }
}

/** A rollback has the lease of the version that it writes again. */
function leaseOf(history: readonly Text[], version: number): string | undefined {
  const text = history[version - 1];
  if (text?.rolledBackTo === undefined) return text?.labels?.['lease'];
  return leaseOf(history, text.rolledBackTo);
}

function decoded(version: Version): Text {
  const { content } = version;
  return { ...version, content: content === undefined ? undefined : codec.decode(content) };
}
