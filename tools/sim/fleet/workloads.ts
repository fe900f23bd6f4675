// What the users of a fleet write, and what they may expect once the sites have converged.
import { decodeUtf8 } from '../../../src/lib/encodings.ts';
import type { FinalState } from '../sites/final-state.ts';
import type { World } from '../sites/world.ts';
import type { Device } from './device.ts';
import type { FleetPlan } from './fleet-plan.ts';

export interface Workload {
  /** Writes what all sites have before the first conflict. */
  prepare(device: Device): void;
  write(device: Device, key: string): void;
  /** Returns the first violation. `text` is the value of the key at all sites. */
  judge(key: string, text: string | undefined, states: readonly FinalState[]): string | undefined;
}

export const KEYS = ['a', 'b', 'c'];
export const MAX_TTL_MS = 8000;

export function workloadOf(world: World, { workload }: FleetPlan): Workload {
  if (workload === 'whole values') return new WholeValues(world);
  if (workload === 'expiry') return new ExpiringKeys(world);
  return new Documents(world, workload);
}

/** The latest write of a key wins. Only objects that meet each other are merged. */
class WholeValues implements Workload {
  readonly #world: World;
  readonly #latest = new Map<string, string | undefined>();
  #count = 0;

  constructor(world: World) {
    this.#world = world;
  }

  prepare(device: Device): void {
    for (const key of KEYS) this.write(device, key);
  }

  write(device: Device, key: string): void {
    const count = ++this.#count;
    const object = `{"f${count}":1}`;
    const values = key === 'a' ? [`"v${count}"`, `[${count}]`] : [`"v${count}"`, object, object];
    const text = this.#world.pick(device.textOf(key) ? [...values, undefined] : values);
    device.write(key, text);
    this.#latest.set(key, text);
  }

  judge(key: string, text: string | undefined): string | undefined {
    const latest = this.#latest.get(key);
    const isRight = latest?.startsWith('{') ? text?.includes(latest.slice(1, -1)) : text === latest;
    return isRight ? undefined : `is ${text}, but the latest write was ${latest}`;
  }
}

/** Every write has a TTL, so no key is left in the end. */
class ExpiringKeys implements Workload {
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  prepare(device: Device): void {
    for (const key of KEYS) this.write(device, key);
  }

  write(device: Device, key: string): void {
    const world = this.#world;
    const value = key === 'a' ? world.below(2) : { [`f${world.below(3)}`]: world.below(2) };
    device.write(key, JSON.stringify(value), { keepMs: 1 + world.below(MAX_TTL_MS) });
  }

  judge(_key: string, text: string | undefined): string | undefined {
    return text === undefined ? undefined : `has not expired: ${text}`;
  }
}

interface Document {
  city: string;
  items: string[];
  [field: string]: unknown;
}

/** JavaScript would write each of these numbers in another way. */
const UNTOUCHED = ['"id":1795292668348461057', '"price":1.10', '"sizes":[1e3,-0.0]'];

/** Users add and remove fields or list items with unique names, and all of them set `city`. */
class Documents implements Workload {
  readonly #world: World;
  readonly #kind: FleetPlan['workload'];
  /** For each key, the names that were added, and whether each was removed. */
  readonly #names = new Map(KEYS.map((key) => [key, new Map<string, boolean>()]));
  #count = 0;

  constructor(world: World, kind: FleetPlan['workload']) {
    this.#world = world;
    this.#kind = kind;
  }

  prepare(device: Device): void {
    for (const key of KEYS) for (let left = 3; left > 0; left--) this.#edit(device, key, 0);
  }

  write(device: Device, key: string): void {
    const isContended = this.#kind === 'wrong clock' && this.#world.random() < 0.6;
    this.#edit(device, key, isContended ? 1 : this.#world.random());
  }

  judge(key: string, text = '{}', states: readonly FinalState[]): string | undefined {
    const document: Document = JSON.parse(text);
    if (document.city === undefined) return 'has lost the field city, which nobody removed';
    const present = new Set(this.#namesIn(document));
    for (const [name, isRemoved] of this.#names.get(key) ?? []) {
      if (!isRemoved && !present.has(name)) return `has lost ${name}, which nobody removed`;
      if (!isRemoved || !present.has(name)) continue;
      if (!this.#isGuessed(key, name, states)) return `has ${name}, which was removed`;
      this.#world.count('fields revived by a guess, for lack of history');
    }
    const changed = this.#untouched().find((field) => !text.includes(field));
    return changed && `no longer has ${changed}, which nobody touched`;
  }

  #edit(device: Device, key: string, luck: number): void {
    const stored = JSON.parse(device.textOf(key) ?? '{"city":"","items":[]}');
    const { id: _id, price: _price, sizes: _sizes, ...document } = stored as Document;
    const names = this.#namesIn(document);
    const name = luck < 0.4 || luck >= 0.7 ? `n${++this.#count}` : this.#world.pick(names);
    if (name === undefined) return;
    if (luck >= 0.7) document.city = name;
    else {
      const isRemoval = luck >= 0.4;
      this.#names.get(key)?.set(name, isRemoval);
      if (this.#kind !== 'lists') document[name] = isRemoval ? undefined : true;
      else document.items = isRemoval ? names.filter((each) => each !== name) : [...names, name];
    }
    const fields = [JSON.stringify(document).slice(1, -1), ...this.#untouched()];
    device.write(key, `{${fields.join()}}`);
  }

  #untouched(): readonly string[] {
    return this.#kind === 'fields' ? UNTOUCHED : [];
  }

  #namesIn(document: Document): readonly string[] {
    if (this.#kind === 'lists') return document.items;
    return Object.keys(document).filter((name) => /^n\d+$/.test(name));
  }

  /** Only history without marks excuses a guess, and only if the common ancestor is missing too. */
  #isGuessed(key: string, name: string, states: readonly FinalState[]): boolean {
    if (this.#kind !== 'unmarked') return false;
    return states.some(({ records }) =>
      records.some(({ conflict: { base, isBaseExact, key: about }, guesses }) => {
        const isInBase = base?.content && decodeUtf8(base.content).includes(`"${name}"`);
        return about === key && guesses.includes(`/${name}`) && !(isBaseExact && isInBase);
      }),
    );
  }
}
