// What the indexes of a LargeMap must do, written with a Map, a filter and a sort.
import type { Untyped } from './bank.ts';

interface ModelIndex {
  readonly fields: readonly (string | readonly string[])[];
  readonly unique?: boolean;
}

const RANKS = ['boolean', 'number', 'bigint', 'object', 'string'];

const isNull = (value: unknown) => value === null || value === undefined;

function order(one: Untyped, other: Untyped): number {
  if (isNull(one) || isNull(other)) return Number(isNull(one)) - Number(isNull(other));
  const byType = RANKS.indexOf(typeof one) - RANKS.indexOf(typeof other);
  if (byType !== 0) return byType;
  const [left, right] = [one.valueOf(), other.valueOf()];
  const byNaN = Number(Number.isNaN(left)) - Number(Number.isNaN(right));
  return byNaN || (left < right ? -1 : left > right ? 1 : 0);
}

export function fieldOf(value: Untyped, field: string | readonly string[]): Untyped {
  return [field].flat().reduce((parent, name) => parent?.[name], value);
}

function orderOfRows(one: Untyped[], other: Untyped[]): number {
  return one.reduce((found, value, at) => found || order(value, other[at]), 0);
}

export class IndexModel {
  readonly entries = new Map<string, Untyped>();
  readonly indexes: Map<string | null, ModelIndex>;

  constructor(indexes: Record<string, ModelIndex>) {
    this.indexes = new Map([[null, { fields: [] }], ...Object.entries(indexes)]);
  }

  static accepts(value: unknown): boolean {
    return value instanceof Date || (typeof value !== 'object' && value !== undefined);
  }

  set(key: string, value: unknown): void {
    for (const index of this.indexes.values()) this.#check(index, key, value);
    this.entries.set(key, value);
  }

  delete(key: string): void {
    this.entries.delete(key);
  }

  clear(): void {
    this.entries.clear();
  }

  setSorted(): void {}

  addIndex(name: string, index: ModelIndex): void {
    if (this.indexes.has(name)) return;
    for (const [key, value] of this.entries) this.#check(index, key, value);
    this.indexes.set(name, index);
  }

  dropIndex(name: string): void {
    this.indexes.delete(name);
  }

  keysIn({ after, equals = [], gt, gte, index = null, lt, lte, prefix, reverse }: Untyped) {
    const fixed = Array.isArray(equals) ? equals : [equals];
    const { fields } = this.indexes.get(index) as ModelIndex;
    const bounds = [gt, gte, lt, lte].filter((bound) => bound !== undefined);
    const types = new Set([...bounds, prefix ?? bounds[0]].map((bound) => typeof bound));
    if (types.size > 1 || bounds.some((bound) => Number.isNaN(bound.valueOf()))) {
      throw Object.assign(new Error('bad bounds'), { code: 'ERR_INVALID_OPTION' });
    }
    const isWanted = (row: Untyped[]) => {
      const next = row[fixed.length];
      const holds = (bound: unknown, ...signs: number[]) =>
        bound === undefined ||
        (!isNull(next) &&
          typeof next === typeof bound &&
          signs.includes(Math.sign(order(next, bound))));
      return (
        orderOfRows(fixed, row) === 0 &&
        (prefix === undefined || (typeof next === 'string' && next.startsWith(prefix))) &&
        holds(after, reverse ? -1 : 1) &&
        [holds(gt, 1), holds(gte, 0, 1), holds(lt, -1), holds(lte, 0, -1)].every(Boolean)
      );
    };
    const rows = [...this.entries]
      .map(([key, value]) => [...fields.map((f) => fieldOf(value, f)), key])
      .filter((row) => row.every((it, at) => IndexModel.accepts(it) || (at > 0 && isNull(it))));
    const keys = rows
      .filter(isWanted)
      .sort(orderOfRows)
      .map((row) => row.at(-1));
    const given = [...fixed, bounds[0] ?? prefix].slice(0, fields.length);
    for (const [at, bound] of keys.length === 0 ? given.entries() : []) {
      const found = rows
        .filter((row) => orderOfRows(fixed.slice(0, at), row) === 0 && !isNull(row[at]))
        .map((row) => typeof row[at]);
      if (bound === undefined || found.length === 0 || found.includes(typeof bound)) continue;
      throw Object.assign(new Error('mistyped bound'), { code: 'ERR_INVALID_OPTION' });
    }
    return reverse ? keys.reverse() : keys;
  }

  #check({ fields, unique }: ModelIndex, key: string, value: Untyped): void {
    const row = fields.map((field) => fieldOf(value, field));
    if (unique !== true || !row.every(IndexModel.accepts)) return;
    for (const [otherKey, other] of this.entries) {
      const isSame = (field: string | readonly string[], at: number) =>
        IndexModel.accepts(fieldOf(other, field)) && order(fieldOf(other, field), row[at]) === 0;
      if (otherKey !== key && fields.every(isSame)) {
        throw Object.assign(new Error('duplicate'), { code: 'ERR_CONDITION' });
      }
    }
  }
}
