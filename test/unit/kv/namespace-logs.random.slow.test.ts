// Each namespace has its own history: what limits it, and that a restore finds it again.
import { expect, test } from 'vitest';
import { Random } from '../../../src/testkit/simulator/plan/random.ts';
import { howMany } from '../../support/how-many.ts';
import { bytesOf, LATEST, observe, restoreChain } from '../../support/kv/chains.ts';
import { TestMachine } from '../../support/kv/machine.ts';

const NAMESPACES = ['a', 'b', 'c', 'd', '.jobs'];

function fill(site, namespace, count, bytes = 1) {
  for (let at = 0; at < count; at++) {
    site.apply({ type: 'write', writes: [{ namespace, key: 'k', content: Buffer.alloc(bytes) }] });
  }
}

async function deleted(settings) {
  const site = await TestMachine.create({ keepRevisions: 20, keepVersions: 1, ...settings });
  site.write(['x', 'y'].map((key) => ({ key, content: Buffer.from(key) })));
  site.write([{ key: 'x', delete: true }]);
  return site;
}

test('a deletion can be undone until its own namespace has had keepRevisions writes', async () => {
  const site = await deleted();
  for (const namespace of ['.jobs', 'services', 'a', 'b', 'c']) fill(site, namespace, 100);
  const { changes } = site.machine.query({ type: 'changes', namespace: 'n', prefix: '', since: 1 });
  expect(changes).toMatchObject({ since: 2, keys: [{ key: 'x' }], laterWrites: 1 });
  const listed = site.machine.overview.changes({ prefix: 'n/', revision: 503, limit: 9 });
  expect(listed).toEqual({
    changes: [
      expect.objectContaining({ revision: 3, undoRevision: 2, deleted: 1 }),
      expect.objectContaining({ revision: 2, undoRevision: 0, keys: ['x', 'y'] }),
    ],
  });
  site.apply({ type: 'compact', revision: 1 });
  fill(site, 'n', 19);
  expect(site.list('', 2)).toEqual(['x=x@1', 'y=y@1']);
  fill(site, 'n', 1);
  fill(site, '.jobs', 2);
  expect(() => site.list('', 2)).toThrow('no longer stored');
});

test('the namespace with the largest history pays for keepBytes', async () => {
  const site = await deleted({ keepRevisions: 1000, keepBytes: 20_000 });
  fill(site, 'reports', 100, 1000);
  expect(site.list('', 2)).toEqual(['x=x@1', 'y=y@1']);
  expect(site.machine.query({ type: 'settings' }).settings.historyBytes).toBeLessThan(20_000);
});

test('many namespaces together keep at most twice keepRevisions', async () => {
  const site = await deleted();
  for (let at = 0; at < 50; at++) fill(site, `tenant ${at}`, 10);
  const { historyBytes } = site.machine.query({ type: 'settings' }).settings;
  expect(historyBytes).toBeLessThanOrEqual(40 * 257);
});

test('erase removes the values before each deletion, and only those namespaces lose', async () => {
  const site = await deleted({ keepRevisions: 5000, keepVersions: 10 });
  site.set('x', 'again');
  fill(site, 'other', 2);
  for (const write of [{ content: Buffer.from('1') }, { delete: true }]) {
    site.write(Array.from({ length: 1001 }, (_, at) => ({ key: `k${at}`, ...write })));
  }
  const { after } = site.apply({ type: 'erase' });
  expect(site.apply({ type: 'erase', after })).not.toHaveProperty('after');
  const history = (key) => site.machine.query({ type: 'history', namespace: 'n', key, limit: 9 });
  expect(history('x').versions.map(({ version }) => version)).toEqual([3, 2]);
  expect(history('k999').versions).toEqual([]);
  expect(() => site.list('', 2)).toThrow('no longer stored');
  const earlier = site.machine.query({ type: 'get', namespace: 'other', key: 'k', revision: 5 });
  expect(earlier.versions).toMatchObject([{ version: 1 }]);
});

function empty(site, namespace) {
  fill(site, namespace, 1);
  site.apply({ type: 'write', writes: [{ namespace, key: 'k', delete: true }] });
  for (let from = {}; from;) {
    const { after } = site.apply({ type: 'erase', ...from });
    from = after && { after };
  }
}

test('the past of an erased namespace is refused, and the others keep theirs', async () => {
  const site = await TestMachine.create({ keepRevisions: 20, keepVersions: 1 });
  fill(site, 'other', 2);
  empty(site, 'gone');
  fill(site, 'gone', 1);
  expect([3, 4].map((revision) => listAt(site, 'gone', revision))).toEqual([undefined, []]);
  expect(listAt(site, 'other', 1)).toEqual([1]);
  site.apply({ type: 'compact', revision: 2 });
  expect([1, 2].map((revision) => listAt(site, 'other', revision))).toEqual([undefined, [2]]);
  expect(listAt(site, 'gone', 3)).toBeUndefined();
});

test('among too many namespaces, an erased one ends the undo of all', async () => {
  const site = await TestMachine.create({ keepRevisions: 100_000, keepVersions: 1 });
  for (let at = 0; at <= 16_384; at++) fill(site, `tenant ${at}`, 1);
  empty(site, 'gone');
  const { revision } = site.machine;
  fill(site, 'other', 1);
  expect(listAt(site, 'gone', revision - 1)).toBeUndefined();
  expect(listAt(site, 'tenant 0', revision - 1)).toBeUndefined();
  expect(listAt(site, 'tenant 0', revision)).toEqual([1]);
});

function commandOf(draw, { machine }) {
  const namespace = draw.pick(NAMESPACES);
  if (draw.chance(0.03)) return { type: 'erase' };
  if (draw.chance(0.03)) {
    const keys = ['p', 'q', 'r', 's'].flatMap((key) => [`${key}0`, `${key}1`]);
    const writes = keys.map((key) => ({ namespace, key, delete: true, ifExists: true }));
    return { type: 'write', writes };
  }
  if (draw.chance(0.01)) return { type: 'prune', namespace, policy: { maxVersions: 1 } };
  if (draw.chance(0.01))
    return { type: 'compact', revision: draw.integer(1, machine.revision + 1) };
  if (draw.chance(0.01))
    return { type: 'forget', revision: machine.revision, known: { 'eu@2': 1e6 } };
  if (draw.chance(0.003)) return { type: 'skip', to: machine.revision + 3 };
  if (draw.chance(0.01))
    return { type: 'configure', settings: { keepRevisions: draw.integer(2, 30) } };
  const writes = ['p', 'q', 'r', 's'].filter((key) => key === 'p' || draw.chance(0.3));
  return {
    type: 'write',
    writes: writes.map((key) => ({
      namespace: draw.chance(0.8) ? namespace : draw.pick(NAMESPACES),
      key: `${key}${draw.integer(0, 1)}`,
      ...(draw.chance(0.3)
        ? { delete: true, ifExists: true }
        : {
            content: Buffer.alloc(draw.pick([1, 1, 1, 900])),
            keepMs: draw.pick([undefined, 1e6]),
          }),
    })),
  };
}

function listAt({ machine }, namespace, revision) {
  try {
    const query = { type: 'list', namespace, prefix: '', limit: 99, revision };
    return machine.query(query).versions.map((each) => each.revision);
  } catch (error) {
    if (error.code !== 'ERR_COMPACTED') throw error;
  }
}

const seeds = Array.from({ length: howMany(4, 200) }, (_, seed) => seed);

test.each(seeds)('readable states are exact, also on a restored member: seed %i', async (seed) => {
  const draw = new Random(seed, 'namespaces');
  const settings = { site: 'eu@1', keepRevisions: 12, keepVersions: 2, keepBytes: 12_000 };
  const [site, copy] = [await TestMachine.create(settings), await TestMachine.create(settings)];
  const both = (command) => expect(copy.apply(command)).toEqual(site.apply(command));
  if (seed % 2) both({ type: 'epoch', from: 'eu@1', epoch: '2', since: 0, cluster: 'c' });
  const states = [];
  let chain = [];
  for (let step = 0; step < 400; step++) {
    site.machineVersion = copy.machineVersion = step < 30 ? 17 : 18;
    both(commandOf(draw, site));
    const namespace = draw.pick(NAMESPACES);
    states.push([namespace, site.machine.revision, listAt(site, namespace)]);
    const [name, revision, state] = draw.pick(states.slice(-40));
    expect(listAt(site, name, revision) ?? state).toEqual(state);
    if (step % 9 !== 0) continue;
    const changes = step % 45 === 0 ? undefined : site.machine.changesSince(LATEST);
    chain = changes ? [...chain, bytesOf(changes)] : [bytesOf(site.machine.snapshot())];
    expect(observe(copy)).toEqual(observe(site));
    await restoreChain(copy, chain);
    expect(observe(copy)).toEqual(observe(site));
  }
});

test.each(seeds)('a watch sees each change that its namespace has kept: seed %i', async (seed) => {
  const draw = new Random(seed, 'watches');
  const site = await TestMachine.create({ site: 'eu@1', keepRevisions: 12, keepVersions: 2 });
  const known = [];
  let kept = 0;
  const changeOrCode = (revision, watched) => {
    try {
      return site.machine.changeAfter(revision, watched);
    } catch ({ code }) {
      return code;
    }
  };
  for (let step = 0; step < 400; step++) {
    const before = site.machine.revision;
    site.apply(commandOf(draw, site));
    for (const namespace of NAMESPACES) {
      const all = { name: `${namespace}/`, isPrefix: true };
      const change = changeOrCode(before, all);
      if (typeof change !== 'object') continue;
      const name = `${namespace}/${change.versions[0].key}`;
      const some = [true, false].map((isPrefix) => ({ name, isPrefix }));
      const from = draw.pick([before, change.versions[0].revision - 1]);
      for (const watched of [all, ...some]) {
        known.push({ namespace, from, watched, change: changeOrCode(from, watched) });
      }
    }
    for (const { change, from, namespace, watched } of known.slice(-60)) {
      const isStored = listAt(site, namespace, from) !== undefined;
      expect(changeOrCode(from, watched)).toEqual(isStored ? change : 'ERR_COMPACTED');
      if (isStored && changeOrCode(from, { name: '', isPrefix: true }) === 'ERR_COMPACTED') kept++;
    }
  }
  expect(kept).toBeGreaterThan(100);
});
