// Notices that rows have changed although no trigger ran.
//
// A trait is a fact about a table, such as the file of a partition or the name of an enum value. A
// cursor lists the traits of each table. When one of them no longer holds, the table is copied
// again. A new trait means nothing, so adding an enum value or an empty partition costs no copy.
import { comparableConverters } from './converters.ts';
import { hashText } from './sql-text.ts';
import { constantsSuffix, type TableMapping } from './table-options.ts';

/** By the name of the table. */
export type TableTraits = Readonly<Record<string, readonly string[]>>;

/** A cursor from before 0.2 has no traits. */
export function traitsOf(traits: TableTraits | undefined, table: string): readonly string[] {
  return traits !== undefined && Object.hasOwn(traits, table) ? (traits[table] ?? []) : [];
}

export function hasLostTrait(known: readonly string[], now: readonly string[]): boolean {
  const present = new Set(now);
  return known.some((trait) => !present.has(trait));
}

/** It differs once rows go to another table or other columns, or other rows or values go there. */
export function mappingTrait(mapping: TableMapping): string {
  const { columns, deletedColumn, target } = mapping;
  const renamed = [...(columns ?? [])].filter(([from, to]) => from !== to).sort();
  const text = JSON.stringify([target, renamed, deletedColumn]);
  return `m${hashText(text + constantsSuffix(mapping) + comparableConverters(mapping).join())}`;
}

/** The end of the layout of a table. It is empty without a condition, as in cursors before 0.2. */
export function conditionSuffix(condition: string | undefined): string {
  return condition === undefined ? '' : `/${hashText(condition)}`;
}
