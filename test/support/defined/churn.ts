// A transactional machine of more than one slice, with a command that changes every kind of table.
import { createHash } from 'node:crypto';

/** By root: SHA-256 of the JSON of `summaryOf(capture('snapshot'))`, with the build of 5f560c5. */
export const DIGESTS_OF_0_5 = {
  fields: 'c0aa488fe19d7d44',
  map: 'fc5e42370e36d7af',
  set: '8e7a1901ab648dee',
  list: '5b071debcf68a173',
};

const DAY = new Date(0);
const nested = (n, tags = [`t${n}`]) => ({ n, at: DAY, tags, again: tags });
const rowOf = (n) => [n, { n }, nested(n), { n: `${n}`, big: BigInt(n) }][n % 4];

function put(table, key, n) {
  if (Array.isArray(table)) table.push(rowOf(n));
  else if ('add' in table) table.add(n);
  else table.set(`k${key}`, rowOf(n));
}

function change(table, draw) {
  const key = (draw >>> 8) % 4000;
  if (draw % 3 > 0) put(table, key, draw >>> 12);
  else if (Array.isArray(table)) table.splice(key, 2, rowOf(draw));
  else table.delete('add' in table ? 19_999 - key : `k${key}`);
}

/** `root` is `fields`, or the name of the one table that is the state. */
export function churning({ defineMachine, LargeMap }, root) {
  const isTable = root !== 'fields';
  const fields = () => ({
    pad: new Array(16_000).fill(1),
    map: new Map(),
    set: new Set(),
    list: [],
    large: new LargeMap([], { sorted: true }),
    count: { n: 0 },
    last: [{ n: 0 }],
  });
  const tablesOf = (state) => (isTable ? [state] : [state.map, state.set, state.list, state.large]);
  const machine = defineMachine({
    transactional: true,
    state: () => (isTable ? fields()[root] : fields()),
    timers: { ring() {} },
    outbox: { mail: {} },
    commands: {
      fill(state) {
        const rows = { fields: 1200, set: 20_000 }[root] ?? 4500;
        for (const table of tablesOf(state)) for (let n = 0; n < rows; n++) put(table, n, n);
      },
      change(state, draw, context) {
        for (const table of tablesOf(state)) change(table, draw);
        if (draw % 5 === 0) context.after(1e9, 'ring');
        if (draw % 5 === 1) context.enqueue('mail', draw);
        if (draw % 11 === 0) throw new Error('undone');
        if (isTable) return;
        state.count.n++;
        if (draw % 7 === 0) delete state.extra;
        if (draw % 7 === 1) state.extra = new Map([[draw, draw]]);
      },
    },
  }).create();
  let index = 0;
  const fixed = { term: 1, timeMs: 1, wallMs: 1, machineVersion: 1, keysVersion: 14 };
  const entry = () => ({ ...fixed, index: ++index, random: () => 0 });
  machine.apply(['fill', 1, undefined], entry());
  function capture(purpose) {
    for (const steps = machine.capture(purpose); ;) {
      const { done, value } = steps.next();
      if (done) return value;
    }
  }
  return { capture, entry, machine };
}

/** Borrowed pages change the layout of a `LargeMap`, so its memory is left out. */
export function summaryOf({
  chunks,
  digest,
  externalBytes,
  fault,
  heapBytes,
  items,
  skippedBytes,
}) {
  const hashes = Array.from(chunks, (chunk) => createHash('sha256').update(chunk).digest('hex'));
  return { digest, fault, hashes, items, bytes: heapBytes + externalBytes - skippedBytes };
}
