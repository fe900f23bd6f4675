// Compares the keys of a file with the stored keys, and decides what an import writes.

import { invalidArgument } from '../lib/error-helpers.ts';
import { isSameContent, JSON_TYPE, type StoredContent } from './entries.ts';
import { type ConfigKeys, listStored } from './options.ts';
import { PlanMistakes } from './plan-mistakes.ts';
import type { ContentWrite, FileWrites } from './read-writes.ts';
import { isSameJson } from './same-json.ts';
import type { Slices, Steps } from './slices.ts';

export interface ImportWrite {
  readonly key: string;
  /** Undefined: the key is deleted. */
  readonly write: ContentWrite | undefined;
  /** The revision at which the key was compared, or 0 if it did not exist. */
  readonly revision: number;
  /** The length of the content that it replaces. */
  readonly replacedBytes: number;
}

/** A temporary key never equals the file's, which is permanent. */
type StoredSide = StoredContent & { readonly expiresAt?: number; readonly lease?: number };

/** A key on which the file and the cluster disagree. A side that lacks the key is undefined. */
export interface ImportDifference {
  readonly action: 'add' | 'change' | 'delete' | 'keep';
  readonly key: string;
  readonly stored: StoredSide | undefined;
  readonly given: StoredSide | undefined;
}

/** What the command and the endpoint add to the public options. */
export interface PlanHooks {
  readonly onDifference?: ((difference: ImportDifference) => void) | undefined;
  /** Whole keys that are left out, like those in `except`. */
  readonly skipped?: ReadonlySet<string> | undefined;
}

interface PlanOptions extends ConfigKeys, PlanHooks {
  readonly overwrite?: boolean | undefined;
  readonly deleteMissing?: boolean | undefined;
  readonly except?: readonly string[] | undefined;
}

type KeyLists = Record<'added' | 'changed' | 'kept' | 'unchanged' | 'deleted', string[]>;

export interface ImportPlan {
  readonly planned: readonly ImportWrite[];
  readonly keys: KeyLists;
  readonly excluded: readonly string[];
  /** The revision at which the keys were compared. */
  readonly revision: number;
  readonly mistakes: PlanMistakes;
}

const LISTED_AS = { add: 'added', change: 'changed', delete: 'deleted', keep: 'kept' } as const;

/** Deletions come last, so that a reader of a renamed key never finds neither name. */
export async function planImport(
  { limits, respelt, verbatim, writes }: FileWrites,
  options: PlanOptions,
  slices: Slices,
): Promise<ImportPlan> {
  const { deleteMissing, except = [], onDifference, overwrite, prefix = '', skipped } = options;
  const absent = new Map<string, ContentWrite>();
  await slices.run(forEach(writes, (write) => absent.set(write.key, write)));
  const planned: ImportWrite[] = [];
  const deletions: ImportWrite[] = [];
  const keys: KeyLists = { added: [], changed: [], kept: [], unchanged: [], deleted: [] };
  const excluded: string[] = [];
  const mistakes = new PlanMistakes();
  const unused = new Set(except);
  const isExcluded = (key: string) => {
    const matching = except.filter((start) => key.startsWith(start, prefix.length));
    for (const start of matching) unused.delete(start);
    return matching.length > 0 || skipped?.has(key) === true;
  };
  const differs = (
    difference: ImportDifference & { given: ContentWrite | undefined },
    at: number,
  ) => {
    const { action, given: write, key, stored } = difference;
    keys[LISTED_AS[action]].push(key);
    onDifference?.(difference);
    if (action === 'keep') return;
    if (stored === undefined) mistakes.added(key);
    else if (write !== undefined) mistakes.changed(key, stored, write);
    const replacedBytes = stored?.content.length ?? 0;
    (write ? planned : deletions).push({ key, write, revision: at, replacedBytes });
    if (deletions.length <= limits.keys) return;
    const advice = 'delete them by their prefix first, or raise --max-old-space-size';
    throw invalidArgument(`the import would delete more than ${limits.keys} keys: ${advice}`);
  };
  const list = listStored(options);
  for await (const { content, contentType, expiresAt, key, lease, revision } of list) {
    if (slices.isDue) await slices.next();
    if (content === undefined) continue;
    const stored: StoredSide = {
      content,
      ...(contentType !== undefined && { contentType }),
      ...(expiresAt !== undefined && { expiresAt }),
      ...(lease !== undefined && { lease }),
    };
    const given = absent.get(key);
    absent.delete(key);
    if (given === undefined) mistakes.missingFromFile(key, stored);
    if (isExcluded(key)) {
      if (given !== undefined || deleteMissing) excluded.push(key);
    } else if (given === undefined) {
      if (deleteMissing) differs({ action: 'delete', key, stored, given }, revision);
    } else if (isSame(stored, given, verbatim.has(key))) keys.unchanged.push(key);
    else differs({ action: overwrite ? 'change' : 'keep', key, stored, given }, revision);
  }
  const add = (given: ContentWrite) => {
    if (isExcluded(given.key)) excluded.push(given.key);
    else differs({ action: 'add', key: given.key, stored: undefined, given }, 0);
  };
  await slices.run(forEach(absent.values(), add));
  for (const start of unused)
    mistakes.unusedException(start, planned.length + deletions.length > 0);
  // A file with 1.10 must not count as equal to a stored 1.1 either.
  for (const key of [...keys.added, ...keys.changed, ...keys.unchanged]) {
    if (respelt.has(key)) mistakes.respelt(key);
  }
  const revision = await list.revision();
  return { planned: planned.concat(deletions), keys, excluded, revision, mistakes };
}

function* forEach<T>(items: Iterable<T>, visit: (item: T) => unknown): Steps {
  for (const item of items) {
    yield;
    visit(item);
  }
}

function isSame(stored: StoredSide, given: StoredContent, isVerbatim: boolean): boolean {
  if ((stored.expiresAt ?? stored.lease) !== undefined) return false;
  if (isSameContent(stored, given)) return true;
  // Unless the file gives bytes, its value is JSON.
  return (
    !isVerbatim && stored.contentType === JSON_TYPE && isSameJson(stored.content, given.content)
  );
}
