// The custom machine in the folders that make-supervised.ts has written.
import { defineMachine } from 'coxswain';

/** Has every kind of value that a state can hold, and more items than one slice. */
export function everyKind() {
  const shared = { name: 'shared' };
  const cycle: { self?: unknown } = {};
  cycle.self = cycle;
  const bytes = () => Uint8Array.from({ length: 8 }, (_, at) => at + 1).buffer;
  const integers = [Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array];
  const others = [Uint32Array, Float32Array, Float64Array, BigInt64Array, BigUint64Array, DataView];
  const views: readonly (new (buffer: ArrayBuffer) => object)[] = [...integers, ...others];
  return {
    constants: [undefined, null, false, true],
    numbers: [0, -0, 300, -1, 0.5, 2 ** 53, Number.NaN, Number.NEGATIVE_INFINITY],
    bigints: [0n, -(2n ** 70n)],
    texts: ['', 'grüße 🚣', 'half a pair: \ud83d'],
    date: new Date(1e12),
    set: new Set([2, 'one', shared]),
    map: new Map<unknown, unknown>([[shared, cycle]]),
    dictionary: Object.assign(Object.create(null), { name: 'without a prototype' }),
    sparse: Object.assign(new Array(5), { 1: 'second', label: 'named' }),
    binaries: [bytes(), Buffer.from(bytes()), ...views.map((View) => new View(bytes()))],
    many: Array.from({ length: 20_000 }, (_, at) => at % 100),
    // Its object and its name were first met in an earlier slice.
    last: { name: shared },
  };
}

/** `setting` is the author's mistake: it differs on the member `a`. */
export const storeOf = (id: string) =>
  defineMachine({
    state: (): { values?: ReturnType<typeof everyKind>; setting?: string } => ({}),
    commands: {
      fill: (state) => {
        state.values = everyKind();
      },
      configure: (state) => {
        state.setting = id === 'a' ? 'only on a' : 'usual';
      },
    },
    queries: { all: (state) => state },
  });
