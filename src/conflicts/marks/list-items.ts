// A list that is merged item by item becomes an object with a field for each item, so that each
// item gets a mark. The field's name identifies the item, and the fields keep the list's order.
import { fieldOf, isFields, isItems, type JsonFields, toItems } from '../json.ts';
import type { ListRules } from '../list-rules.ts';
import { exactJson } from '../number-texts.ts';

/** Replaces the lists that `rules` chooses. `steps` is the path to the value. */
export function withItems(value: unknown, rules: ListRules, steps: string[] = []): unknown {
  const inside = ([name, part]: readonly [string, unknown]) => {
    steps.push(name);
    const changed = withItems(part, rules, steps);
    steps.pop();
    return [name, changed] as const;
  };
  if (isFields(value)) return Object.fromEntries(Object.entries(value).map(inside));
  const rule = Array.isArray(value) ? rules.at(steps) : 'replace';
  if (rule === 'replace') return value;
  const list = value as readonly unknown[];
  if (rule === 'set') return byContent(list);
  const keys = list.map((item) => fieldOf(item, rule.keyBy));
  const names = keys.flatMap((key) => (key === undefined ? [] : `=${exactJson(key)}`));
  // Without a key of its own for each item, the list is one value.
  if (new Set(names).size < list.length) return value;
  return toItems(names.map((name, at) => inside([name, list[at]])));
}

/** The inverse of `withItems`. @internal */
export function withLists(value: unknown): unknown {
  if (!isFields(value)) return value;
  if (isItems(value)) {
    return Object.values(value).map((item) => (Array.isArray(item) ? item[0] : withLists(item)));
  }
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, withLists(part)]));
}

/** Each item is wrapped in a list, which makes it one part. Equal items are numbered. */
function byContent(list: readonly unknown[]): JsonFields {
  const counts = new Map<string, number>();
  return toItems(
    list.map((item) => {
      const text = exactJson(item);
      const count = counts.get(text) ?? 0;
      counts.set(text, count + 1);
      return [`${count}=${text}`, [item]];
    }),
  );
}
