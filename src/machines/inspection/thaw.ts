// Lets a patch change a frozen object.
//
// The problem: a snapshot does not say what is frozen. A member that has restored one changes the
// object in place, and every path to it shows that. Another member can only change a copy.
//
// The rule: that member puts the copy wherever the state has the original. A frozen object may hold
// it there, so all frozen objects are replaced, as a restore would replace them.
import { isReadOnly } from '../../encoding/msgpackr/index.ts';
import { indexScope } from '../values/large-map/index-scope.ts';
import { fieldOf, isContainer, typeOf } from '../values/value-types.ts';
import { setField } from './typed-json-reader.ts';

const ITEMS_PER_TURN = 4096;

export class Thaw {
  readonly #copies = new Map<unknown, object>();
  /** The objects that were found. A loop over it also meets those that are added meanwhile. */
  readonly #found = new Set<object>();

  /** The same copy at each call. It is no part of the state before `finish`. */
  copyOf(frozen: object): object {
    const copy = this.#copies.get(frozen) ?? copyFields(frozen);
    this.#copies.set(frozen, copy);
    return copy;
  }

  isCopy(copy: object, original: unknown): boolean {
    return this.#copies.get(original) === copy;
  }

  /** Returns the state. Where the runner of the machine allows it, the work goes on in slices. */
  finish(state: unknown): unknown {
    if (this.#copies.size === 0) return state;
    const root = this.#thawed(state);
    const steps = this.#walk();
    const advance = () => steps.next().done === true;
    const scope = indexScope();
    if (scope === undefined) while (!advance());
    else scope.defer(advance);
    return root;
  }

  *#walk(): Generator<undefined, void> {
    let items = 0;
    for (const owner of this.#found) {
      for (const _ of this.#replaceIn(owner)) if (++items % ITEMS_PER_TURN === 0) yield;
    }
  }

  /** Yields after each part. */
  *#replaceIn(owner: object): Generator<undefined, void> {
    const type = typeOf(owner);
    if (type === 'Map' || type === 'Set') return yield* this.#replaceEntries(owner, type);
    for (const key of Object.keys(owner)) {
      const value = fieldOf(owner, key);
      const next = this.#thawed(value);
      if (!Object.is(next, value)) Reflect.defineProperty(owner, key, { value: next });
      yield;
    }
  }

  *#replaceEntries(owner: object, type: 'Map' | 'Set'): Generator<undefined, void> {
    const collection = owner as Map<unknown, unknown> & Set<unknown>;
    let hasNewKey = false;
    for (const [key, value] of collection.entries()) {
      if (!Object.is(this.#thawed(key), key)) hasNewKey = true;
      const next = this.#thawed(value);
      if (type === 'Map' && !Object.is(next, value)) collection.set(key, next);
      yield;
    }
    if (!hasNewKey) return;
    // A key that is added comes last, so the order stays only if all are added again.
    const entries = [...collection.entries()];
    collection.clear();
    for (const [key, value] of entries) {
      if (type === 'Map') collection.set(this.#thawed(key), value);
      else collection.add(this.#thawed(key));
      yield;
    }
  }

  /** A read-only value from a `LargeMap` stays, since a snapshot keeps it so. */
  #thawed(value: unknown): unknown {
    const type = typeOf(value);
    const owner = value as object;
    if (!isContainer(type) || type === 'LargeMap' || isReadOnly(owner)) return value;
    const isOpen = type === 'Map' || type === 'Set' || Object.isExtensible(owner);
    const next = isOpen ? (this.#copies.get(owner) ?? owner) : this.copyOf(owner);
    this.#found.add(next);
    return next;
  }
}

export function copyFields(owner: object): object {
  const copy = Array.isArray(owner)
    ? new Array(owner.length)
    : Object.create(Object.getPrototypeOf(owner));
  for (const name of Object.keys(owner)) setField(copy, name, fieldOf(owner, name));
  return copy;
}
