// Chooses among the documents of one file, as Spring Boot does: one that names a profile counts
// only for that profile.
//
// Spring also takes the active profiles from the file. An import never does, because the file's
// default is usually the developer's profile, and not the one that the cluster is meant for.
import { MAX_KEY_BYTES } from '../kv/internal.ts';
import { matches, profilesIn } from './profile-expression.ts';
import type { Steps } from './slices.ts';
import { type FileDocument, LineError, quoted, type Tree } from './tree.ts';

/** `spring.profiles` is the name from before Spring Boot 2.4. */
export const ON_PROFILE: RegExp =
  /^spring\.(config\.activate\.on[-_]?profile|profiles)(\[\d+\])?$/i;
const ON_PLATFORM = /^spring\.config\.activate\.on[-_]?cloud[-_]?platform$/i;
const INCLUDE = /^spring\.profiles\.include(\[\d*\])?$/;
const DEFAULTS = /^spring\.profiles\.default(\[\d*\])?$/;
const GROUP = /^spring\.profiles\.group\.(.+?)(?:\[\d*\])?$/;
const SETTINGS = [ON_PROFILE, ON_PLATFORM, INCLUDE, DEFAULTS, GROUP];
/** Aliases could repeat a few lines into millions of names. */
const MAX_SETTINGS_LENGTH = 1024 * 1024;
const OPTION = 'the option document';
/** Spring's name for having no profile. */
const DEFAULT = 'default';

/** A value under `spring`, as a list of names. */
interface Setting {
  readonly key: string;
  readonly line: number;
  readonly items: readonly string[];
}

export interface SpringDocument extends FileDocument {
  readonly settings: readonly Setting[];
  /** The settings that say when this document counts. */
  readonly conditions: readonly Setting[];
}

/** Throws a `LineError`. */
export function* chooseDocuments(
  documents: readonly FileDocument[],
  choice: number | string | undefined,
): Steps<readonly SpringDocument[]> {
  const all: SpringDocument[] = [];
  const size = { length: 0 };
  for (const document of documents) {
    const settings: Setting[] = [];
    yield* findSettings(document.tree, '', { settings, size });
    const conditions = settings.filter(
      ({ items, key }) => items.length > 0 && (ON_PROFILE.test(key) || ON_PLATFORM.test(key)),
    );
    all.push({ ...document, settings, conditions });
  }
  return yield* chosen(all, choice);
}

function* findSettings(
  tree: Tree,
  path: string,
  found: { readonly settings: Setting[]; readonly size: { length: number } },
): Steps {
  if (tree.kind !== 'map' || path.length > MAX_KEY_BYTES) return;
  for (const [name, { line, tree: inner }] of tree.fields) {
    const key = path + name;
    if (!/^spring($|\.(config|profiles)\b)/.test(key)) continue;
    yield;
    if (inner.kind === 'map') yield* findSettings(inner, `${key}.`, found);
    else if (SETTINGS.some((pattern) => pattern.test(key))) {
      const leaves = inner.kind === 'list' ? inner.items : [inner];
      const texts = leaves.map((leaf) => (leaf.kind === 'leaf' ? String(leaf.value ?? '') : ''));
      found.size.length += texts.reduce((sum, { length }) => sum + length + 1, key.length);
      if (found.size.length > MAX_SETTINGS_LENGTH) {
        throw new LineError(line, 'the settings for profiles take over 1 MiB');
      }
      found.settings.push({ key, line, items: namesIn(texts.join()) });
    }
  }
}

function namesIn(list: string): readonly string[] {
  const names = list.split(',').map((name) => name.trim());
  return names.filter(Boolean);
}

function* chosen(
  all: readonly SpringDocument[],
  choice: number | string | undefined,
): Steps<readonly SpringDocument[]> {
  if (choice === undefined) {
    const first = all.find(({ conditions }) => conditions.length > 0);
    if (first === undefined) return all;
    const message = `this document does not always apply, so choose with ${OPTION}`;
    throw new LineError(first.line, `${message}; ${accepted(all)}`);
  }
  const names = namesIn(String(choice));
  if (names.every((name) => /^\d+$/.test(name))) {
    const named = names.map((name) => all[Number(name) - 1] ?? refuse(`document ${name}`, all));
    // A document that is named again overrides all that its first mention has set.
    return [...new Set(named.reverse())].reverse();
  }
  const known = knownProfiles(all);
  const unknown = names.find((name) => !known.has(name));
  if (unknown !== undefined) refuse(`profile ${quoted(unknown)}`, all);
  const active = yield* activeProfiles(names, all);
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
      ON_PROFILE.test(key) ? items.flatMap(profilesIn) : (GROUP.exec(key)?.[1] ?? []),
    ),
  );
  return new Set([DEFAULT, ...named]);
}

/** Adds the profiles from `spring.profiles.include`, and the members of each active group. */
function* activeProfiles(
  names: readonly string[],
  all: readonly SpringDocument[],
): Steps<ReadonlySet<string>> {
  const common = all.filter(({ conditions }) => conditions.length === 0);
  const groups = listsIn(common, (key) => GROUP.exec(key)?.[1]);
  const included = common.flatMap(includedBy);
  // The default profiles count only while no other one is active.
  const isNone = names.every((name) => name === DEFAULT);
  const defaults = listsIn(common, (key) => (DEFAULTS.test(key) ? DEFAULT : undefined));
  const own = !isNone ? names : included.length > 0 ? [] : (defaults.get(DEFAULT) ?? [DEFAULT]);
  const active = new Set<string>();
  const activate = (profiles: readonly string[]) => {
    const added = new Set(profiles);
    // The loop also visits the names that it adds.
    for (const name of added) {
      if (!active.has(name)) for (const member of groups.get(name) ?? []) added.add(member);
      active.add(name);
    }
  };
  activate([...own, ...included]);
  // Before Spring Boot 2.4, a profile's own document could include further profiles.
  const waiting = new Set(all.filter((one) => one.conditions.length > 0 && includedBy(one).length));
  for (let size = -1; size !== active.size;) {
    size = active.size;
    for (const document of waiting) {
      yield;
      if (!applies(document, active)) continue;
      waiting.delete(document);
      activate(includedBy(document));
    }
  }
  return active;
}

function includedBy({ settings }: SpringDocument): readonly string[] {
  return settings.flatMap(({ items, key }) => (INCLUDE.test(key) ? items : []));
}

/** Collects the items of the settings that have a name. A later document replaces a list. */
function listsIn(
  documents: readonly SpringDocument[],
  nameOf: (key: string) => string | undefined,
): ReadonlyMap<string, readonly string[]> {
  const lists = new Map<string, string[]>();
  for (const { settings } of documents) {
    const begun = new Set<string>();
    for (const { items, key } of settings) {
      const name = nameOf(key);
      if (name === undefined) continue;
      if (!begun.has(name)) lists.set(name, []);
      begun.add(name);
      for (const item of items) lists.get(name)?.push(item);
    }
  }
  return lists;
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
