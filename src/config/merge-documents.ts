// Merges the documents of one file, as Spring Boot does: a later document overrides an earlier one
// key by key, and replaces a list as a whole, also one that is written as `hosts[0]`, `hosts[1]`.
import { chooseDocuments } from './documents.ts';
import { type EntryOptions, entriesOf, type FileEntry } from './entries.ts';
import { checkKeyCount } from './file-limits.ts';
import type { Steps } from './slices.ts';
import type { FileDocument } from './tree.ts';

export interface MergeOptions extends EntryOptions {
  /** The option `document`. */
  readonly choice: number | string | undefined;
}

const INDEX = /\[\d*\]/;
const RESPELT =
  'two documents spell a name differently, so both keys are imported; Spring uses only the later';
const SHORTENED = 'a later document replaces a list as a whole, as in Spring, which leaves out';

/** Throws a `LineError`. */
export function* mergedEntries(
  documents: readonly FileDocument[],
  options: MergeOptions,
): Steps<ReadonlyMap<string, FileEntry>> {
  const { choice, prefix } = options;
  const [only] = documents;
  if (choice === undefined && only !== undefined && documents.length === 1) {
    return yield* entriesOf(only.tree, options);
  }
  const merged = new MergedEntries(options);
  for (const { conditions, line, tree } of yield* chooseDocuments(documents, choice)) {
    const entries = yield* entriesOf(tree, options, line);
    for (const { key } of conditions) entries.delete(prefix + key);
    yield* merged.dropReplaced(entries, conditions.length > 0);
    yield* merged.add(entries);
  }
  return merged.entries;
}

class MergedEntries {
  readonly entries = new Map<string, FileEntry>();
  readonly #options: MergeOptions;
  /** The keys of the items of each list. */
  readonly #items = new Map<string, string[]>();
  /** Each name, by the form in which Spring compares it: `max-size` is `maxSize`. */
  readonly #spellings = new Map<string, string>();

  constructor(options: MergeOptions) {
    this.#options = options;
  }

  *dropReplaced(later: ReadonlyMap<string, FileEntry>, hasProfile: boolean): Steps {
    const { warn } = this.#options;
    for (const key of this.entries.size === 0 ? [] : later.keys()) {
      const name = this.#nameOf(key);
      const spelling = this.#spellings.get(relaxed(name)) ?? name;
      if (spelling !== name && !later.has(spelling)) warn(RESPELT, key);
      for (const old of [name, ...(this.#items.get(name) ?? [])]) {
        yield;
        if (later.has(old) || !this.entries.delete(old)) continue;
        // Without profiles, the file may be meant for a reader that keeps these keys.
        if (!hasProfile) warn(SHORTENED, old);
      }
      this.#items.delete(name);
    }
  }

  *add(later: ReadonlyMap<string, FileEntry>): Steps {
    for (const [key, entry] of later) {
      yield;
      const name = this.#nameOf(key);
      checkKeyCount(this.entries.set(key, entry).size, this.#options.limits);
      this.#spellings.set(relaxed(name), name);
      if (name === key) continue;
      const items = this.#items.get(name) ?? [];
      items.push(key);
      this.#items.set(name, items);
    }
  }

  /** The name of the list that a key is in, or else the key. */
  #nameOf(key: string): string {
    const { length } = this.#options.prefix;
    const at = key.slice(length).search(INDEX);
    return at === -1 ? key : key.slice(0, length + at);
  }
}

function relaxed(name: string): string {
  return name.replace(/[-_]/g, '').toLowerCase();
}
