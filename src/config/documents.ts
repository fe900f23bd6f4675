// Chooses among the documents of one file and merges them, as Spring Boot does: a later document
// overrides an earlier one key by key, and one that names a profile counts only for that profile.
//
// Spring also takes the active profiles from the file. An import never does, because the file's
// default is usually the developer's profile, and not the one that the cluster is meant for.
import { entriesOf, type FileEntry } from './entries.ts';
import type { HeapGuard } from './heap-guard.ts';
import { matches, profilesIn } from './profile-expression.ts';
import { type FileDocument, LineError, quoted, type Tree } from './tree.ts';

/** `spring.profiles` is the name from before Spring Boot 2.4. */
export const ON_PROFILE: RegExp =
  /^spring\.(config\.activate\.on[-_]?profile|profiles)(\[\d+\])?$/i;
const ON_PLATFORM = /^spring\.config\.activate\.on[-_]?cloud[-_]?platform$/i;
const INCLUDE_OR_GROUP = /^spring\.profiles\.(?:include|group\.(.+?))(?:\[\d+\])?$/;
const OPTION = 'the option document';
/** Spring's name for having no profile. */
const DEFAULT = 'default';

/** A value under `spring`, as a list of names. */
interface Setting {
  readonly key: string;
  readonly line: number;
  readonly items: readonly string[];
}

interface SpringDocument extends FileDocument {
  readonly settings: readonly Setting[];
  /** The settings that say when this document counts. */
  readonly conditions: readonly Setting[];
}

/** Throws a `LineError`. */
export function mergedEntries(
  documents: readonly FileDocument[],
  choice: number | string | undefined,
  prefix: string,
  heap: HeapGuard,
): ReadonlyMap<string, FileEntry> {
  const [only] = documents;
  if (choice === undefined && only !== undefined && documents.length === 1) {
    return entriesOf(only.tree, prefix, heap);
  }
  const merged = new Map<string, FileEntry>();
  for (const { conditions, line, tree } of chosen(documents.map(withSettings), choice)) {
    const entries = entriesOf(tree, prefix, heap, line);
    for (const { key } of conditions) entries.delete(prefix + key);
    if (conditions.length > 0) dropReplacedLists(merged, entries);
    for (const [key, entry] of entries) {
      heap.step();
      merged.set(key, entry);
    }
  }
  return merged;
}

function withSettings(document: FileDocument): SpringDocument {
  const settings = [...settingsIn(document.tree, '')];
  const conditions = settings.filter(
    ({ items, key }) => items.length > 0 && (ON_PROFILE.test(key) || ON_PLATFORM.test(key)),
  );
  return { ...document, settings, conditions };
}

function* settingsIn(tree: Tree, path: string): Generator<Setting> {
  if (tree.kind !== 'map') return;
  for (const [name, { line, tree: inner }] of tree.fields) {
    const key = path + name;
    if (!/^spring($|\.(config|profiles)\b)/.test(key)) continue;
    if (inner.kind === 'map') yield* settingsIn(inner, `${key}.`);
    else {
      const leaves = inner.kind === 'list' ? inner.items : [inner];
      const texts = leaves.map((leaf) => (leaf.kind === 'leaf' ? String(leaf.value ?? '') : ''));
      yield { key, line, items: namesIn(texts.join()) };
    }
  }
}

function namesIn(list: string): readonly string[] {
  const names = list.split(',').map((name) => name.trim());
  return names.filter(Boolean);
}

function chosen(
  all: readonly SpringDocument[],
  choice: number | string | undefined,
): readonly SpringDocument[] {
  if (choice === undefined) {
    const first = all.find(({ conditions }) => conditions.length > 0);
    if (first === undefined) return all;
    const message = `this document does not always apply, so choose with ${OPTION}`;
    throw new LineError(first.line, `${message}; ${accepted(all)}`);
  }
  const names = namesIn(String(choice));
  if (names.every((name) => /^\d+$/.test(name))) {
    return names.map((name) => all[Number(name) - 1] ?? refuse(`document ${name}`, all));
  }
  const known = knownProfiles(all);
  const unknown = names.find((name) => !known.has(name));
  if (unknown !== undefined) refuse(`profile ${quoted(unknown)}`, all);
  const active = activeProfiles(names, all);
  return all.filter((document) => applies(document, active));
}

function refuse(what: string, all: readonly SpringDocument[]): never {
  throw new LineError(undefined, `there is no ${what}; ${accepted(all)}`);
}

function accepted(all: readonly SpringDocument[]): string {
  const profiles = [...knownProfiles(all)].map(quoted);
  const shown = profiles.length > 20 ? [...profiles.slice(0, 20), '…'] : profiles;
  const numbers = all.length > 0 ? `, or a number from 1 to ${all.length}` : '';
  return `accepted: ${shown.join(', ')}${numbers}`;
}

function knownProfiles(all: readonly SpringDocument[]): ReadonlySet<string> {
  const named = all.flatMap(({ settings }) =>
    settings.flatMap(({ items, key }) =>
      ON_PROFILE.test(key) ? items.flatMap(profilesIn) : (INCLUDE_OR_GROUP.exec(key)?.[1] ?? []),
    ),
  );
  return new Set([DEFAULT, ...named]);
}

/** Adds the profiles from `spring.profiles.include`, and the members of each active group. */
function activeProfiles(
  names: readonly string[],
  all: readonly SpringDocument[],
): ReadonlySet<string> {
  const common = all.flatMap(({ conditions, settings }) => (conditions.length > 0 ? [] : settings));
  const groups = new Map<string | undefined, readonly string[]>();
  for (const { items, key } of common) {
    const match = INCLUDE_OR_GROUP.exec(key);
    if (match !== null) groups.set(match[1], [...(groups.get(match[1]) ?? []), ...items]);
  }
  const active = new Set([...names, ...(groups.get(undefined) ?? [])]);
  // The loop also visits the names that it adds.
  for (const name of active) for (const member of groups.get(name) ?? []) active.add(member);
  return active;
}

function applies({ conditions }: SpringDocument, active: ReadonlySet<string>): boolean {
  const results = conditions
    .filter(({ key }) => ON_PROFILE.test(key))
    .flatMap(({ items, line }) => items.map((item) => matches(item, active, line)));
  if (results.length > 0 && !results.includes(true)) return false;
  const platform = conditions.find(({ key }) => ON_PLATFORM.test(key));
  if (platform === undefined) return true;
  const advice = `give ${OPTION} the numbers of the documents, such as 1,3`;
  throw new LineError(platform.line, `this document depends on a cloud platform; ${advice}`);
}

/** A profile replaces a list as a whole, also one that is written as `hosts[0]`, `hosts[1]`. */
function dropReplacedLists(
  merged: Map<string, FileEntry>,
  later: ReadonlyMap<string, FileEntry>,
): void {
  const listOf = (key: string) => key.replace(/\[\d+\].*/s, '');
  const replaced = new Set([...later.keys()].map(listOf));
  for (const key of merged.keys()) if (replaced.has(listOf(key))) merged.delete(key);
}
