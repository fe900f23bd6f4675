// Machines that the code of earlier releases defines, in today's members. See make-copies.ts.
import { symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as today from 'coxswain';
import { expect, test } from 'vitest';
import { withKeysVersion } from '../support/cluster/earlier-keys.ts';
import { releasing } from '../support/cluster/releasing.ts';
import { unpack } from './unpack.ts';

function load(release) {
  const folder = unpack('copies');
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  return import(/* @vite-ignore */ pathToFileURL(join(folder, `${release}.mjs`)).href);
}

/** Both the range and the ID of the message depend on the version of the keys. */
function note({ dates, notes }, _, { enqueue }) {
  notes.push({ matches: [...dates.range({ index: 'at', gte: 0 })].length, id: enqueue('mail') });
}

const diaryOf = ({ defineMachine, LargeMap }, more = {}) =>
  defineMachine({
    state: () => ({
      dates: new LargeMap([['a', { at: new Date(5) }]], { indexes: { at: 'at' } }),
      notes: [],
    }),
    commands: { note, noteLater: (_state, _, { after }) => after(10, 'note') },
    timers: { note },
    outbox: { mail: {} },
    queries: { notes: ({ notes }) => notes },
    ...more,
  });

test.each([
  ['0.3.0', 11, {}, 1],
  ['0.4.0', 11, {}, 1],
  ['0.4.0', 13, {}, 0],
  ['0.4.0', 13, { transactional: true }, 0],
])(
  "a machine of %s equals today's under version %i, with %j",
  async (release, keys, more, matches) => {
    const Older = diaryOf(await load(release), more);
    const cluster = await withKeysVersion(keys, () => releasing(diaryOf(today, more)));
    const { box, clock, deploy, lead, member, run, said } = cluster;
    await deploy('c', Older);
    await lead('c');
    await run(box('c').noteLater());
    await run(box('c').note());
    await clock.advance(3000);

    const notes = await run(box('c').notes());
    expect(notes).toMatchObject([{ matches }, { matches }]);
    expect(await run(box('a').notes())).toEqual(notes);
    expect(said(/diverged/)).toEqual([]);
    const { value } = await run(member('c').scan('box', 'dates')[Symbol.asyncIterator]().next());
    expect(value).toEqual(['a', { at: new Date(5) }]);
  },
);

test('a machine of 0.4.0 runs inside a proxy', async () => {
  const Diary = diaryOf(await load('0.4.0'));
  const get = (target, name) => target[name]?.bind?.(target) ?? target[name];
  const create = () => new Proxy(Diary.create(), { get });
  const { box, run } = await releasing({ ...Diary, create }, { size: 1 });
  await run(box('a').note());
  expect(await run(box('a').notes())).toHaveLength(1);
});

test.each([
  ['a machine', (machine) => machine],
  ['a rebuilt machine', ({ call, create, on, version }) => ({ call, create, on, version })],
])('%s of 0.3.0 keeps a new cluster at version 11 of the keys', async (_, wrap) => {
  const { box, member, run } = await releasing(wrap(diaryOf(await load('0.3.0'))), { size: 1 });
  await run(box('a').note());
  expect(member('a').node.status().machineVersion).toBe(11);
});

test('0.4.0 and this build log the same change sets, and apply those of each other', async () => {
  const store = ({ large, rows }, { key, row }, { after, enqueue }) => {
    rows.set(key, { ...rows.get(key), ...row });
    large.set(key, row);
    after(0, 'ring', key);
    if (row.fails) throw new Error('no');
    return enqueue('mail', row);
  };
  const ring = ({ rows }, key) => {
    rows.get(key).hasRung = true;
    // Any other error leaves a dead letter, which 0.4.0 does not know.
    if (key === 'b') throw Object.assign(new today.FinalError('no'), { stack: 'the same stack' });
  };
  const machines = [await load('0.4.0'), today].map(({ defineMachine, LargeMap }) =>
    defineMachine({
      transactional: true,
      state: () => ({ rows: new Map(), large: new LargeMap() }),
      commands: { store },
      timers: { ring },
      outbox: { mail: {} },
    }).create(),
  );
  const calls = [{ n: 1, é: 'é' }, { n: -0.5 }, { fails: true }, { in: [{}] }].map((row, at) => [
    'store',
    1,
    { key: 'ab'[at % 2], row },
  ]);
  const others = [{ type: 'shared', calls }, undefined, {}].map((input) => ['', 1, input]);
  const { encode } = today.msgpack();
  for (const [at, call] of [...calls, ...others].entries()) {
    const entry = { index: at + 1, term: 1, timeMs: at, machineVersion: 1 };
    const sets = machines.map((machine) => machine.record(call, entry));
    expect(encode(sets[1])).toEqual(encode(sets[0]));
    expect(machines[1].commit(sets[0], entry)).toEqual(machines[0].commit(sets[1], entry));
  }
  expect(machines[1].state.large.size).toBe(2);
  const [old, own] = machines.map((machine) => Buffer.concat([...machine.snapshot()]));
  expect(own).toEqual(old);
});
