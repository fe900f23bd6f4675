// Prints keys as nested maps, by splitting their names at the dots. Keys arrive in order, so those
// of one map follow each other, and no tree has to be built.
//
// An import must give the same keys again. So a name is not split where another key ends (`log`
// beside `log.level`), and a key that cannot be nested stays whole, at the end of the file.
// A name in brackets is not split either.
import type { JsonValue } from '../versions/index.ts';
import { fitsDepth, MARKERS, separatorsIn } from './entries.ts';
import type { Nesting } from './formats/format.ts';
import { MAX_DEPTH } from './tree.ts';

interface Placed {
  /** The names of the maps around the value. */
  readonly path: readonly string[];
  readonly name: string;
  readonly value: JsonValue;
}

/** Yields texts between which `between` belongs, like the results of `FileSyntax.print`. */
export async function* printNested(
  groups: AsyncIterable<ReadonlyMap<string, JsonValue>>,
  nesting: Nesting,
  between: string,
): AsyncGenerator<string> {
  const printer = new NestedPrinter(nesting);
  // Buffers are outside the heap.
  const whole: Buffer[] = [];
  for await (const values of groups) {
    const nested: string[] = [];
    const flat: string[] = [];
    for (const [key, given] of values) {
      const placed = printer.place(key, withoutNeedlessMarker(given));
      if (canNest(placed)) nested.push(...printer.advance(placed));
      else flat.push(nesting.field(key, placed.value));
    }
    if (nested.length > 0) yield nested.join(between);
    if (flat.length > 0) whole.push(Buffer.from(flat.join(between)));
  }
  yield* printer.advance(undefined);
  for (const text of whole) yield text.toString();
}

class NestedPrinter {
  readonly #nesting: Nesting;
  /** The earlier keys with which the current one begins. */
  #prefixes: readonly string[] = [];
  /** A key is printed once the next one shows which maps end after it. */
  #waiting: Placed | undefined;
  #openMaps = 0;

  constructor(nesting: Nesting) {
    this.#nesting = nesting;
  }

  place(key: string, value: JsonValue): Placed {
    const prefixes = this.#prefixes.filter((other) => key.startsWith(other));
    this.#prefixes = [...prefixes, key];
    const path: string[] = [];
    let start = 0;
    for (const dot of separatorsIn(key)) {
      if (prefixes.some(({ length }) => length === dot)) continue;
      path.push(key.slice(start, dot));
      start = dot + 1;
    }
    return { path, name: key.slice(start), value };
  }

  /** Returns the text of the key before `next`, if there is one. */
  advance(next: Placed | undefined): readonly string[] {
    const waiting = this.#waiting;
    this.#waiting = next;
    if (waiting === undefined) return [];
    const { close, field, open } = this.#nesting;
    const { name, path, value } = waiting;
    const lines = path.flatMap((map, at) => (at < this.#openMaps ? [] : indented(open(map), at)));
    lines.push(indented(field(name, value), path.length));
    const differing = path.findIndex((map, at) => map !== next?.path[at]);
    this.#openMaps = differing === -1 ? path.length : differing;
    if (close !== undefined) {
      for (let at = path.length - 1; at >= this.#openMaps; at--) lines.push(indented(close, at));
    }
    return [lines.join('\n')];
  }
}

function canNest({ name, path, value }: Placed): boolean {
  const isOdd = (part: string) => part === '' || MARKERS.includes(part);
  const room = MAX_DEPTH - 1 - path.length;
  return ![...path, name].some(isOdd) && room >= 0 && fitsDepth(value, room);
}

/** An import takes an empty map for a value anyway. */
function withoutNeedlessMarker(value: JsonValue): JsonValue {
  const inner: unknown = Object(value).$value;
  return inner !== undefined && Object.keys(Object(inner)).length === 0 ? {} : value;
}

function indented(text: string, depth: number): string {
  const indent = '  '.repeat(depth);
  return indent + text.replaceAll('\n', `\n${indent}`);
}
