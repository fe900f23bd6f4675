// A three-way merge of JSON values, part by part. If only one side has changed or removed a part
// since the base, its change is taken. `settle` decides about parts that both have changed.
import { canonicalJson, type JsonValue } from '../versions/index.ts';
import { Comparer, fieldOf, isFields, mergeFields } from './json.ts';

/** A part that does not exist on a side is undefined. */
export interface MergeInputs {
  readonly base: unknown;
  readonly older: unknown;
  readonly newer: unknown;
}

/**
 * How to merge a list that both sides have changed.
 * - `replace`: not at all. The lists count as one value, which both sides have changed.
 * - `set`: as sets of values.
 * - `{ keyBy: 'id' }`: item by item. The field `id` tells which items belong together.
 */
export type ArrayMerge = 'replace' | 'set' | { readonly keyBy: string };

export interface MergeRules {
  readonly arraysAt: (pathOf: () => readonly string[]) => ArrayMerge;
  /**
   * Decides about a part that the two sides have changed in different ways. `pathOf` takes as long
   * as the path is, so call it only if the path is needed.
   */
  readonly settle: (parts: MergeInputs, pathOf: () => readonly string[]) => unknown;
}

/** The last step on the way to a part. Undefined for the whole value. */
type Path = { readonly step: string; readonly parent: Path } | undefined;

interface Merge extends MergeRules {
  readonly comparer: Comparer;
}

export function mergeParts(parts: MergeInputs, rules: MergeRules): unknown {
  return mergeAt(parts, { ...rules, comparer: new Comparer() }, undefined);
}

function mergeAt(parts: MergeInputs, rules: Merge, path: Path): unknown {
  const { base, newer, older } = parts;
  const { comparer } = rules;
  if (comparer.isEqual(older, newer) || comparer.isEqual(newer, base)) return older;
  if (comparer.isEqual(older, base)) return newer;
  if (isFields(older) && isFields(newer)) {
    return mergeFields(older, newer, (key) => {
      const fields = {
        base: fieldOf(base, key),
        older: fieldOf(older, key),
        newer: fieldOf(newer, key),
      };
      return mergeAt(fields, rules, { step: key, parent: path });
    });
  }
  if (Array.isArray(older) && Array.isArray(newer)) {
    const arrays = rules.arraysAt(() => stepsOf(path));
    const lists = { base: Array.isArray(base) ? base : [], older, newer };
    const merged = arrays === 'replace' ? undefined : mergeLists(lists, rules, arrays, path);
    if (merged !== undefined) return merged;
  }
  return rules.settle(parts, () => stepsOf(path));
}

function stepsOf(path: Path): readonly string[] {
  const steps: string[] = [];
  for (let at = path; at !== undefined; at = at.parent) steps.push(at.step);
  return steps.reverse();
}

interface Lists extends MergeInputs {
  readonly base: readonly unknown[];
  readonly older: readonly unknown[];
  readonly newer: readonly unknown[];
}

/**
 * Keeps the order of the older side. Items that only the newer side has added follow at the end.
 */
function mergeLists(
  lists: Lists,
  rules: Merge,
  arrays: Exclude<ArrayMerge, 'replace'>,
  path: Path,
): readonly unknown[] | undefined {
  const [base, older, newer] = [lists.base, lists.older, lists.newer].map((list) =>
    arrays === 'set' ? byContent(list) : byKey(list, arrays.keyBy),
  );
  if (base === undefined || older === undefined || newer === undefined) return undefined;
  return [...new Set([...older.keys(), ...newer.keys()])]
    .map((id) => {
      const items = { base: base.get(id), older: older.get(id), newer: newer.get(id) };
      return mergeAt(items, rules, { step: id, parent: path });
    })
    .filter((item) => item !== undefined);
}

type Items = ReadonlyMap<string, unknown>;

function byContent(list: readonly unknown[]): Items {
  return new Map(list.map((item) => [canonicalJson(item as JsonValue), item]));
}

/** Undefined unless every item has a key and no two items have the same key. */
function byKey(list: readonly unknown[], keyBy: string): Items | undefined {
  if (list.some((item) => fieldOf(item, keyBy) === undefined)) return undefined;
  const textOf = (key: unknown) => (typeof key === 'bigint' ? String(key) : JSON.stringify(key));
  const items = new Map(list.map((item) => [textOf(fieldOf(item, keyBy)), item]));
  return items.size === list.length ? items : undefined;
}
