// The paths with which errors name a part of a value, such as `state.seats.get("a1").held`. Their
// text is the same in every version of Node.js, since a session may store it.

/** A path shows at most this many steps from each end. */
const SHOWN_STEPS = 8;
const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;

/** Says that the part at the end of `steps` cannot be encoded, because it is or has `what`. */
export function refusalText(root: string, steps: readonly string[], what: string): string {
  return `${pathText(root, steps)} ${what}, which cannot be encoded`;
}

/** Says what an object of an unknown class is. */
export function instanceText(value: object, className: unknown): string {
  const prototype: object = Object.getPrototypeOf(value) ?? {};
  const ownNext: unknown = Object.getOwnPropertyDescriptor(value, 'next')?.value;
  const hasNext = 'next' in prototype || typeof ownNext === 'function';
  if (hasNext && Symbol.iterator in prototype) return 'is an iterator';
  return `is an instance of ${typeof className === 'string' && className ? className : 'a class'}`;
}

/** Says what to use in place of a built-in class that looks as if it could be encoded. */
export function remedyFor(value: object): string | undefined {
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (tag.startsWith('Temporal.')) return `use its toString(), and read that text with ${tag}.from`;
  return tag === 'Float16Array' ? 'use a Float32Array' : undefined;
}

export function pathText(root: string, steps: readonly string[]): string {
  const isLong = steps.length > 2 * SHOWN_STEPS;
  const shown = isLong
    ? [...steps.slice(0, SHOWN_STEPS), '…', ...steps.slice(-SHOWN_STEPS)]
    : steps;
  return root + shown.join('');
}

export function propertyStep(key: string | symbol): string {
  const isShort = typeof key === 'string' && key.length <= 40 && IDENTIFIER.test(key);
  return isShort ? `.${key}` : `[${shownKey(key)}]`;
}

export function shownKey(key: unknown): string {
  if (typeof key === 'string') return JSON.stringify(key.slice(0, 40));
  return typeof key === 'object' && key !== null ? '…' : String(key).slice(0, 40);
}
