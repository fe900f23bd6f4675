// A list that is merged as a set may hold one value several times. `list-items.ts` numbers these
// copies by their order, so a copy gets another number when an earlier one is removed. Only its
// mark says which copy it is.
import { toItems } from '../json.ts';
import type { MarkedPart } from './field-marks.ts';

type NamedItem = readonly [name: string, part: MarkedPart];

const LATER_COPY = /^[1-9]\d*=/;

export function hasRepeats({ fields }: MarkedPart): boolean {
  return [...(fields?.keys() ?? [])].some((name) => LATER_COPY.test(name));
}

/** Renames the items of `list`, so that a copy from the same write has its name in `other`. */
export function alignedWith(other: MarkedPart, list: MarkedPart): MarkedPart {
  const unmatched = new Map<string, string[]>();
  for (const item of itemsOf(other).reverse()) {
    const names = unmatched.get(originOf(item)) ?? [];
    names.push(item[0]);
    unmatched.set(originOf(item), names);
  }
  const items = itemsOf(list);
  const matches = items.map((item) => unmatched.get(originOf(item))?.pop());
  return numbered(list, items, matches);
}

/** Gives the items the names that a reader of the merged list will derive. */
export function renumbered(list: MarkedPart): MarkedPart {
  return numbered(list, itemsOf(list), []);
}

/** An item without a given name gets the lowest free number for its value. */
function numbered(
  { mark }: MarkedPart,
  items: readonly NamedItem[],
  given: readonly (string | undefined)[],
): MarkedPart {
  const taken = new Set(given);
  const counts = new Map<string, number>();
  const nextName = (text: string): string => {
    let count = counts.get(text) ?? 0;
    while (taken.has(count + text)) count++;
    counts.set(text, count + 1);
    return count + text;
  };
  const fields = new Map(
    items.map(([name, part], at) => [given[at] ?? nextName(textOf(name)), part]),
  );
  return { mark, fields, value: toItems([...fields].map(([name, part]) => [name, part.value])) };
}

/** In the order of the list. */
function itemsOf({ fields, value }: MarkedPart): NamedItem[] {
  return Object.keys(value as object).map((name) => [name, fields?.get(name) as MarkedPart]);
}

function originOf([name, { mark }]: NamedItem): string {
  return `${mark.site} ${mark.revision}${textOf(name)}`;
}

function textOf(name: string): string {
  return name.slice(name.indexOf('='));
}
