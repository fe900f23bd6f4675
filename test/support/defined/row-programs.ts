// Random programs over a state of tables and rows, and what the tests of the recorder compare.
import { LargeMap } from 'coxswain';
import { msgpackr } from '../../../src/encoding/msgpackr/index.ts';
import { createPrng, nextFloat } from '../../../src/lib/prng.ts';
import type { Untyped } from './bank.ts';

const codec = msgpackr();
const isObject = (value) => typeof value === 'object' && value !== null;
const isTable = (value) => [Array, Map, Set, LargeMap].some((type) => value instanceof type);
const storeOf = (map): Untyped => LargeMap.storeOf(map);
const indexesOf = (map) => storeOf(map).indexes?.definitions ?? [];

export const hex = (value) => Buffer.from(codec.encode(value)).toString('hex');

/** Returns a function that draws a whole number below its argument. */
export function randomOf(seed: number) {
  const prng = createPrng(seed);
  return (below: number) => Math.floor(nextFloat(prng) * below);
}

/** The bytes of each row in order; for a LargeMap also its digest and the order of each index. */
export function contentsOf(state) {
  const lines = Object.entries<Untyped>(state).map(([field, value]) => {
    if (!isTable(value)) return `${field}=${hex(value)}`;
    const rows = `${field}:${value.constructor.name}:${[...value.entries()].map(hex)}`;
    if (!(value instanceof LargeMap)) return rows;
    const orders = indexesOf(value).map(([name]) =>
      [...value.range({ index: name ?? undefined } as Untyped)].map(([key]) => key),
    );
    return `${rows}:${storeOf(value).digest}:${orders.join('|')}`;
  });
  return lines.join('\n');
}

/** What each LargeMap tracks for its next incremental snapshot. */
export function marksOf(state) {
  const maps = Object.values(state).filter((value) => value instanceof LargeMap);
  const lines = maps.map(storeOf).map(({ base, pages }) => {
    const slots = pages.flatMap((page) =>
      Array.from({ length: page.count }, (_, at) => `${page.sequenceAt(at)}${page.isChanged(at)}`),
    );
    return `${base?.sequence} ${base?.deleted.length} ${slots}`;
  });
  return lines.join('\n');
}

/** A copy that uses nothing of the recorder. */
export function duplicate(state) {
  const copy = (value): Untyped => codec.decode(codec.encode(value));
  const copyField = (value) => {
    if (value instanceof Map) return new Map([...value].map(copy));
    if (!(value instanceof LargeMap)) return Array.isArray(value) ? value.map(copy) : copy(value);
    const map = new LargeMap(value);
    for (const index of indexesOf(value)) storeOf(map).addIndex(index);
    return map;
  };
  return Object.fromEntries(Object.entries(state).map(([key, value]) => [key, copyField(value)]));
}

/** The rules for rows, stated once more on a plain state. */
export function breaksARule(state) {
  const holders = new Map();
  const walk = (value, row) => {
    if (!isObject(value) || value instanceof Date || holders.get(value) === row) return false;
    if (holders.has(value) || value instanceof LargeMap) return true;
    holders.set(value, row);
    if (value instanceof Map) return [...value].flat().some((part) => walk(part, row));
    const parts = value instanceof Set ? [...value] : Object.values(value);
    return parts.some((part) => walk(part, row));
  };
  return Object.values<Untyped>(state).some((value) => {
    if (!isTable(value)) return walk(value, {});
    if (holders.has(value)) return true;
    holders.set(value, {});
    if (value instanceof LargeMap) return false;
    if (Array.isArray(value) && Object.keys(value).length !== value.length) return true;
    return [...value.entries()].some(([key, row]) => isObject(key) || walk(row, {}));
  });
}

/** The choices of a program depend on what it reads, and it returns all that it has seen. */
export function programOf(seed: number, steps: number, mayThrow: boolean) {
  return (state) => new Program(seed, state).run(steps, mayThrow);
}

class Program {
  seen: unknown[] = [];
  /** The objects that were removed, and those that were visited. */
  loose: unknown[] = [];
  visited: unknown[] = [];
  random: (below: number) => number;
  state: Untyped;

  constructor(seed, state) {
    this.random = randomOf(seed);
    this.state = state;
  }

  run(steps, mayThrow) {
    const { pick, random, state } = this;
    if (!('large' in state)) {
      const list = Array.from({ length: random(20) }, (_, n) => (random(2) ? n : { n }));
      const tables = { large: this.newLarge(), bare: new LargeMap(), map: new Map(), list };
      Object.assign(state, tables, { set: new Set(), small: {}, when: { at: new Date(0) } });
    }
    for (let step = 0; step < steps; step++) {
      const table = state[pick(['large', 'large', 'bare', 'bare', 'list', 'list', 'map'])];
      pick(this.stepsFor(isObject(table) && random(2) ? this.visit(table) : this.descend()))();
      if (state.when?.at instanceof Date && random(20) === 0) state.when.at.setTime(random(99));
    }
    if (mayThrow && random(6) === 0) throw new Error('planned');
    return this.seen;
  }

  descend() {
    const { pick, random, state } = this;
    let it = state;
    while (random(it === state ? 8 : 2) && !(it instanceof LargeMap) && !ArrayBuffer.isView(it)) {
      const keys = it instanceof Map || it instanceof Set ? [...it.keys()] : Object.keys(it);
      const key = pick(keys);
      const next = it instanceof Map ? it.get(key) : it instanceof Set ? key : it[key];
      if (!isObject(next)) break;
      it = this.visit(next);
    }
    return it;
  }

  visit(it) {
    const isKept = !(it instanceof LargeMap || it instanceof Date || this.visited.includes(it));
    if (isKept) this.visited.push(it);
    return it;
  }

  pick = (list) => list[this.random(list.length)];
  some = (make): Untyped[] => Array.from({ length: this.random(4) }, make);
  key = () => this.pick(['a', 'b', 'c', 'd', 'e', 'f', '1', '7', '']);
  mapKey = () =>
    this.random(5) ? this.key() : this.pick([0, -0, 3, Number.NaN, 5n, null, undefined, true]);
  see = (it) => this.seen.push(isObject(it) ? `object ${this.visited.indexOf(it)}` : it);
  removed = (it) => this.see(it) && isObject(it) && this.loose.push(it);

  /** Mostly a new value; or one that was removed; or one that is still stored. */
  value = () => {
    const { loose, pick, random, visited } = this;
    if (loose.length > 0 && random(2)) return loose.pop();
    return visited.length > 0 && random(25) === 0 ? pick(visited) : this.fresh(0);
  };

  fresh(depth) {
    const { key, mapKey, pick, random, some } = this;
    const odd = [-0, Number.NaN, 1.5, 2n ** 70n, '\ud800', null, undefined, false];
    const primitive = () => pick([random(100), key(), ...odd]);
    const part = () => this.fresh(depth + 1);
    if (depth > 2) return primitive();
    return pick([
      primitive,
      primitive,
      () => Object.fromEntries(some(() => [random(9) ? key() : '__proto__', part()])),
      () => Object.assign(random(4) ? {} : Object.create(null), { [key()]: part() }),
      () => some(part),
      () => new Map(some(() => [mapKey(), part()])),
      () => new Set(some(() => (depth > 0 ? part() : mapKey()))),
      () => pick([new Date(random(1e6)), Buffer.of(1, random(9)), Float64Array.of(random(9), 2)]),
    ])();
  }

  newLarge() {
    const indexes = { mail: { fields: ['mail'], unique: true }, group: 'group' };
    return new LargeMap<Untyped>([], { sorted: true, indexes } as Untyped);
  }

  stepsFor(it) {
    const { random, see } = this;
    if (it instanceof LargeMap) return this.largeSteps(it, it !== this.state.bare || !random(9));
    if (it instanceof Map || it instanceof Set) return this.keyedSteps(it);
    if (Array.isArray(it)) return this.arraySteps(it);
    if (it instanceof Date) return [() => see(+it)];
    if (!ArrayBuffer.isView(it)) return this.objectSteps(it);
    const bytes = it as Uint8Array;
    return [() => bytes.fill(random(9), random(2)), () => bytes.reverse(), () => see(bytes[0])];
  }

  largeSteps(map, changesIndexes) {
    const { pick, random, see } = this;
    const key = () => `k${random(25)}`;
    const text = () => 'x'.repeat(random(8) ? 3 : 6000);
    const set = () => map.set(key(), { mail: random(40), group: random(3), text: text() });
    const indexSteps = [
      () => see(map.dropIndex(pick(['group', 'mail']))),
      () => see(map.addIndex('group', pick(['group', 'group', 'mail']))),
      () => see(map.addIndex('mail', { fields: ['mail'], unique: true })),
      () => map.setSorted(random(2) === 0),
    ];
    const steps = [
      ...Array(4).fill(set),
      () => map.set(key(), { group: random(3), data: this.fresh(0) }),
      ...Array(2).fill(() => see(map.delete(key()))),
      () => see(map.update(key(), (row) => Object.assign(row, { mail: random(40) }))),
      () => see(map.get(key())?.mail),
      () => {
        for (const [each] of map.range({ index: 'group', equals: random(3), limit: 3 })) {
          if (see(each) && random(2)) map.delete(pick([each, key()]));
        }
      },
      () => see([...map.keys()].join() + map.size),
      () => random(6) || map.clear(),
      () => changesIndexes && pick(indexSteps)(),
    ];
    return steps.map((step) => () => {
      try {
        step();
      } catch (error) {
        if (!['ERR_CONDITION', 'ERR_INVALID_OPTION'].includes(error.code)) throw error;
        see(error.message);
      }
    });
  }

  keyedSteps(it) {
    const { mapKey, pick, random, removed, see, value } = this;
    const store = (key = mapKey()) => (it instanceof Map ? it.set(key, value()) : it.add(key));
    const inLoop = [see, see, () => it.delete(mapKey()), store, () => random(9) || it.clear()];
    return [
      ...Array(4).fill(store),
      () => see(it.has(mapKey())) && see(it.size),
      () => random(5) || it.clear(),
      () => see(it.delete(it.keys().next().value)),
      () => {
        const key = mapKey();
        removed(it.get?.(key));
        if (see(it.delete(key)) && random(2)) store(key);
      },
      () => {
        let left = 20;
        for (const [key, item] of it.entries()) {
          if (see(key) && see(item) && left-- === 0) break;
          pick(inLoop)();
        }
      },
      () => it.forEach((item, key) => void (see(item) && see(key))),
    ];
  }

  arraySteps(it) {
    const { pick, random, removed, see, some, value } = this;
    const rank = (each) => (Number.isFinite(each) ? each : (typeof each).length);
    const place = () => random(2 * it.length + 3) - it.length - 1;
    return [
      ...Array(2).fill(() => see(it.push(value()))),
      () => see(it.push(...some(value))),
      () => removed(it.pop()),
      ...Array(2).fill(() => removed(it.shift())),
      () => see(it.unshift(...some(value))),
      ...Array(2).fill(() => it.splice(place(), random(5), ...some(value)).forEach(removed)),
      () => it.splice(random(22)).forEach(removed),
      () => Array.prototype.splice.call(it, random(4), 1, ...some(value)).forEach(removed),
      () => Reflect.set(it, random(it.length + 1), value()),
      () => random(9) || Reflect.set(it, it.length + 1, value()),
      () => it.sort((one, other) => rank(one) - rank(other)),
      () => it.reverse(),
      () => Reflect.set(it, 'length', Math.min(it.length, random(29))),
      () => see(it.indexOf(pick([...this.visited, 3]))) && see(it.at(place())),
      () => it.forEach(see),
      () => random(9) || it.copyWithin(0, 1, 2),
    ];
  }

  objectSteps(it) {
    const { key, pick, random, removed, see, value } = this;
    const steps = [
      () => Reflect.set(it, key(), value()),
      () => see(Object.keys(it).join()) && see(key() in it),
      () => {
        const name = key();
        removed(it[name]);
        if (delete it[name] && random(2)) it[name] = value();
      },
    ];
    if (it !== this.state) return steps;
    const [one, other] = [0, 1].map(() => pick([...Object.keys(it), 'x']));
    const newTable = pick([this.newLarge, () => new Map(), () => []]);
    return [
      ...steps,
      () => random(3) || Object.assign(it, { [one]: it[other], [other]: it[one] }),
      () => Array.isArray(it[one]) && Object.assign(it, { [one]: it[one].filter(() => random(4)) }),
      () => random(3) || Reflect.set(it, pick(['large', 'map', 'list']), newTable()),
    ];
  }
}
