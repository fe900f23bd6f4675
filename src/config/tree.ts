// The contents of a file in any format, with the line of each name, and the rules that all formats
// share.
import { clip } from '../lib/clip.ts';
import { isExactNumber } from '../lib/decimal.ts';

export type Tree = TreeLeaf | TreeList | TreeMap;

export interface TreeLeaf {
  readonly kind: 'leaf';
  readonly value: string | number | boolean | null;
  /** True for a number that is stored with another spelling than the file has. */
  readonly isRespelt?: boolean;
}

export interface TreeList {
  readonly kind: 'list';
  readonly items: Tree[];
}

export interface TreeMap {
  readonly kind: 'map';
  readonly fields: Map<string, TreeField>;
}

export interface TreeField {
  readonly line: number;
  readonly tree: Tree;
}

/** YAML and `.properties` files may have several documents. */
export interface FileDocument {
  readonly line: number;
  readonly tree: Tree;
}

export const MAX_DEPTH = 100;

/** A fault in a file. `importKeys` adds the name of the file. Values may be secret: show none. */
export class LineError extends Error {
  /** Undefined if the fault concerns the whole file. */
  readonly line: number | undefined;

  constructor(line: number | undefined, message: string) {
    super(message);
    this.line = line;
  }
}

/** Quotes a name for a message, and shortens a long one. */
export function quoted(name: string): string {
  return `'${clip(name, 80)}'`;
}

export function emptyMap(): TreeMap {
  return { kind: 'map', fields: new Map() };
}

/** `source` is the value as the file spells it. An export to YAML writes `1e+21` with a point. */
export function leafOf(value: TreeLeaf['value'], source: string): TreeLeaf {
  const isRespelt = typeof value === 'number' && String(value) !== source.replace('.0e', 'e');
  return isRespelt ? { kind: 'leaf', value, isRespelt } : { kind: 'leaf', value };
}

/** A name may be repeated with the same single value, which leaves no doubt. */
export function addField({ fields }: TreeMap, name: string, field: TreeField): void {
  const first = fields.get(name);
  if (first !== undefined) {
    const { tree } = first;
    if (tree.kind === 'leaf' && field.tree.kind === 'leaf' && tree.value === field.tree.value)
      return;
    const message = `${quoted(name)} is already set in line ${first.line}; remove one of the two`;
    throw new LineError(field.line, message);
  }
  fields.set(name, field);
}

export function checkDepth(depth: number, line: number): void {
  if (depth > MAX_DEPTH) throw new LineError(line, `values are nested over ${MAX_DEPTH} deep`);
}

/** Converts a decimal number. Throws if a reader in JavaScript would get other digits. */
export function exactNumber(text: string, line: number): number {
  if (isExactNumber(text)) return Number(text);
  const advice = 'put it in quotes to store it as text';
  throw new LineError(line, `the number cannot be stored exactly; ${advice}`);
}
