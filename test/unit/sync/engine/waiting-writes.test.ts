// A device refuses a write outside its grants, and keeps one that it has confirmed before it knew.
import { proposeWrites } from 'coxswain/kv';
import { expect, test, vi } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { openHub } from '../../../support/sync/open-hub.ts';

const DENIED = { code: 'ERR_ACCESS_DENIED', outcome: 'not-applied' };
const ALL = ['drafts', 'notes', 'submitted'];

async function openLaptop(settings?) {
  const parts = await openHub();
  const { hub, pass, world } = parts;
  const grantsOf = (write, read = []) => ({
    grants: [
      { may: 'write', namespaces: write },
      { may: 'read', namespaces: read },
    ].filter(({ namespaces }) => namespaces.length > 0),
  });
  await hub.engine.devices.add('ann', grantsOf(ALL));
  await hub.keys('submitted').set('old', 1);
  const open = (options) => world.site('ann', { namespaces: ALL, peers: ['hub'], ...options });
  const laptop = await open({ settings });
  await laptop.keys('drafts').set('17', 'leak');
  await pass();
  async function grant(write, read?) {
    await hub.engine.devices.update('ann', grantsOf(write, read));
    await pass();
  }
  /** The laptop works offline, while `submitted` becomes read-only or is withdrawn. */
  async function narrowAfter(work, read = ['submitted']) {
    laptop.engine.pause();
    await work();
    await grant(['drafts', 'notes'], read);
    laptop.engine.resume();
    await pass();
  }
  async function restart(site, options = {}) {
    const machine = await site.image();
    await world.value(site.engine.close());
    return open({ machine, ...options });
  }
  const submit = () =>
    proposeWrites(laptop.proposer, {
      writes: [
        { namespace: 'submitted', key: '17', content: Buffer.from('"leak"') },
        { namespace: 'drafts', key: '17', delete: true },
      ],
    });
  return { ...parts, grant, laptop, narrowAfter, restart, submit };
}

test.each([[['submitted']], [[]]])('a write is refused if it may read only %j', async (read) => {
  const { grant, laptop, restart, submit, world } = await openLaptop();
  await grant(['drafts', 'notes'], read);
  await expect(submit()).rejects.toMatchObject(DENIED);
  expect(laptop.get('17', 'drafts')).toBe('leak');
  world.lines.cut('hub');
  const offline = await restart(laptop);
  await expect(offline.keys('submitted').delete('old')).rejects.toMatchObject(DENIED);
  await offline.keys('local').set('draft', 1);
  const answers = [...ALL, 'local'].map((each) => offline.engine.mayWrite(each));
  expect(answers).toEqual([true, true, false, true]);
  world.lines.heal();
  offline.engine.resume();
  await grant(ALL);
  await offline.keys('submitted').delete('old');
});

test('an earlier write waits for a grant, while other namespaces sync', async () => {
  const { grant, hub, laptop, narrowAfter, pass, restart, warnings } = await openLaptop();
  await laptop.keys('submitted').set('sent', 1);
  await pass(100);
  await narrowAfter(async () => {
    await laptop.keys('submitted').set('new', 1);
    await laptop.keys('submitted').delete('old');
    await laptop.keys('notes').set('note', 1);
  });
  const again = await restart(laptop);
  await hub.keys('submitted').set('other', 1);
  await pass();
  const reason = expect.stringContaining('"submitted" stay here');
  expect(again.status()).toMatchObject({ state: 'syncing', unsent: 2, reason });
  const keysAt = (site) => ['new', 'old', 'other'].map((key) => site.get(key, 'submitted'));
  expect([keysAt(again), keysAt(hub)]).toEqual([
    [1, undefined, 1],
    [undefined, 1, 1],
  ]);
  expect(hub.get('note', 'notes')).toBe(1);
  expect(warnings.filter((text) => text.includes('may only read'))).toHaveLength(1);
  await grant(ALL);
  expect([keysAt(hub), again.status().state]).toEqual([[1, undefined, 1], 'current']);
});

test('a write that has arrived does not count, although its acknowledgement was lost', async () => {
  const { grant, hub, laptop, pass, world } = await openLaptop();
  world.lines.onResponse = ({ bytes }) => {
    if (hub.get('new', 'submitted')) laptop.engine.pause();
    return bytes;
  };
  await laptop.keys('submitted').set('new', 1);
  await pass();
  expect(laptop.status().unsent).toBe(1);
  world.lines.onResponse = ({ bytes }) => bytes;
  await grant(['drafts', 'notes'], ['submitted']);
  laptop.engine.resume();
  await pass();
  expect(laptop.status()).toMatchObject({ state: 'current', unsent: 0 });
});

test.each([[['submitted']], [[]]])('a discard deletes nothing at the hub: %j', async (read) => {
  const { grant, hub, laptop, narrowAfter, pass, world } = await openLaptop();
  await narrowAfter(async () => {
    await laptop.keys('submitted').set('new', 1);
    await laptop.keys('submitted').delete('old');
  }, read);
  await expect(laptop.engine.discardUnsent('notes')).rejects.toThrow('no hub refuses');
  expect(await world.value(laptop.engine.discardUnsent('submitted'))).toBe(2);
  await pass();
  const state = read.length > 0 ? 'current' : 'syncing';
  expect(laptop.status()).toMatchObject({ state, unsent: 0 });
  expect(laptop.get('old', 'submitted')).toBe(read.length > 0 ? 1 : undefined);
  await grant(ALL);
  for (const site of [hub, laptop])
    expect(['new', 'old'].map((key) => site.get(key, 'submitted'))).toEqual([undefined, 1]);
});

test('a discarded key is not taken for a deleted one after a purge of tombstones', async () => {
  const { grant, hub, laptop, narrowAfter, pass, world } = await openLaptop();
  await hub.keys('submitted').set('gone', 1);
  await hub.keys('submitted').delete('gone');
  await pass();
  await narrowAfter(() => laptop.keys('submitted').set('old', 2), []);
  await world.value(laptop.engine.discardUnsent('submitted'));
  await laptop.keys('notes').set('note', 1);
  await pass();
  await laptop.proposer.propose({ type: 'erase' });
  await world.value(laptop.engine.maintenance.forgetApplied());
  expect(laptop.latest('gone', 'submitted')).toBeUndefined();
  await grant(ALL);
  expect([hub, laptop].map((site) => site.get('old', 'submitted'))).toEqual([1, 1]);
});

test.each([[['submitted']], [[]]])('a transaction waits as a whole: %j', async (read) => {
  const { grant, hub, laptop, narrowAfter, pass, restart, submit } = await openLaptop();
  await narrowAfter(submit, read);
  const again = await restart(laptop);
  await again.keys('notes').set('note', 1);
  await pass();
  const report = () => ['drafts', 'submitted'].map((namespace) => hub.get('17', namespace));
  expect([report(), hub.get('note', 'notes')]).toEqual([['leak', undefined], 1]);
  const reason = expect.stringContaining('"drafts" stay here, because their transactions');
  expect(again.status()).toMatchObject({ state: 'syncing', unsent: 2, reason });
  await grant(ALL);
  expect([report(), again.status().state]).toEqual([[undefined, 'leak'], 'current']);
});

const setAll = (site, value, ...names) =>
  proposeWrites(site.proposer, {
    writes: names.map((name) => {
      const [namespace, key] = name.split('/');
      return { namespace, key, content: Buffer.from(JSON.stringify(value)) };
    }),
  });
const getAll = (site, ...names) => names.map((name) => site.get(...name.split('/').reverse()));
/** The change log loses all transactions so far, and each key keeps its last ten versions. */
const loseHistory = ({ machine, proposer }) =>
  proposer.propose({ type: 'compact', revision: machine.revision });

test.each([[['submitted']], [[]]])('other keys pass a transaction that waits: %j', async (read) => {
  const { grant, hub, laptop, narrowAfter, pass, restart, submit, world } = await openLaptop();
  await narrowAfter(async () => {
    await laptop.keys('drafts').set('before', 1);
    await submit();
    await laptop.keys('drafts').set('after', 1);
  }, read);
  await laptop.keys('drafts').set('online', 1);
  await pass();
  expect(getAll(hub, 'drafts/before', 'drafts/after', 'drafts/online')).toEqual([1, 1, 1]);
  expect(laptop.status()).toMatchObject({ state: 'syncing', unsent: 2 });
  world.lines.cut('hub');
  const again = await restart(laptop);
  await setAll(again, 1, 'drafts/offline', 'notes/offline');
  await again.keys('drafts').delete('before');
  expect(again.status().unsent).toBe(5);
  world.lines.heal();
  again.engine.resume();
  await pass();
  const names = ['drafts/offline', 'notes/offline', 'drafts/before', 'drafts/17', 'submitted/17'];
  expect(getAll(hub, ...names)).toEqual([1, 1, undefined, 'leak', undefined]);
  expect(again.status()).toMatchObject({ state: 'syncing', unsent: 2 });
  await grant(ALL);
  expect(getAll(hub, ...names)).toEqual([1, 1, undefined, undefined, 'leak']);
  expect(again.status().state).toBe('current');
});

test.each(['offline', 'online'])('what builds on a waiting key waits too: %s', async (when) => {
  const { hub, laptop, narrowAfter, pass, submit, world } = await openLaptop();
  const work = async () => {
    await setAll(laptop, 'free', 'notes/a', 'notes/b');
    await setAll(laptop, 'tied', 'drafts/17', 'notes/a');
    await laptop.keys('notes').set('a', 'later');
  };
  await narrowAfter(async () => {
    await submit();
    if (when === 'offline') await work();
  });
  if (when === 'online') await work();
  await pass();
  const names = ['drafts/17', 'notes/a', 'notes/b'];
  expect(getAll(hub, ...names)).toEqual(['leak', 'free', 'free']);
  await world.value(laptop.engine.discardUnsent('submitted'));
  await pass();
  expect(getAll(hub, ...names)).toEqual(['tied', 'later', 'free']);
  expect(laptop.status().state).toBe('current');
});

test('a discard frees what was tied to it, while another transaction still waits', async () => {
  const { grant, hub, laptop, pass, world } = await openLaptop();
  laptop.engine.pause();
  await setAll(laptop, 1, 'submitted/a', 'drafts/a');
  await setAll(laptop, 1, 'notes/b', 'drafts/b');
  await setAll(laptop, 2, 'drafts/a', 'drafts/c');
  await grant(['drafts'], ['notes', 'submitted']);
  laptop.engine.resume();
  await pass();
  await world.value(laptop.engine.discardUnsent('submitted'));
  await pass();
  expect(getAll(hub, 'drafts/a', 'drafts/b', 'drafts/c')).toEqual([2, undefined, 2]);
});

test('a waiting key does not pass for deleted on a device that has purged tombstones', async () => {
  const { hub, laptop, narrowAfter, pass } = await openLaptop();
  await laptop.keys('drafts').set('gone', 1);
  await laptop.keys('drafts').delete('gone');
  await pass();
  await laptop.purgeTombstones();
  await pass();
  await narrowAfter(() => setAll(laptop, 'edited', 'drafts/17', 'submitted/17'));
  await pass();
  expect(hub.get('17', 'drafts')).toBe('leak');
});

test('other keys pass a transaction from before the first contact', async () => {
  const { hub, openTill, pass } = await openHub();
  const till = await openTill({ peers: [] });
  await setAll(till, 1, 'prices/tea', 'shop/tied');
  await till.keys().set('free', 1);
  till.engine.addPeer({ site: 'hub', addresses: ['hub'] });
  await pass();
  expect([...getAll(hub, 'shop/tied', 'shop/free'), till.status().unsent]).toEqual([
    undefined,
    1,
    2,
  ]);
});

test.each([
  ['a merge', false, { text: 1, title: 0 }],
  ['a merge, after an unsent edit', true, { text: 1, title: 1 }],
])('a discard takes back its part of %s', async (_, isEdited, expected) => {
  const { hub, laptop, narrowAfter, pass, world } = await openLaptop();
  await laptop.keys('drafts').set('17', { text: 0, title: 0 });
  await pass();
  await narrowAfter(async () => {
    const draft = { text: 0, title: Number(isEdited) };
    if (isEdited) await laptop.keys('drafts').set('17', draft);
    await setAll(laptop, { ...draft, isSubmitted: true }, 'drafts/17', 'submitted/17');
    await hub.keys('drafts').set('17', { text: 1, title: 0 });
  });
  expect(laptop.latest('17', 'drafts').kind).toBe('merge');
  laptop.engine.pause();
  expect(await world.value(laptop.engine.discardUnsent('submitted'))).toBe(2);
  expect(laptop.status().unsent).toBeGreaterThanOrEqual(Number(isEdited));
  laptop.engine.resume();
  await pass();
  for (const site of [hub, laptop])
    expect(getAll(site, 'drafts/17', 'submitted/17')).toEqual([expected, undefined]);
  expect(laptop.status()).toMatchObject({ state: 'current', unsent: 0 });
});

test.each([
  ['deleted', false],
  ['replaced', false],
  ['replaced', true],
])('a write that was %s returns with its lease; merged: %s', async (how, isMerged) => {
  const { hub, laptop, narrowAfter, pass, submit, world } = await openLaptop();
  await laptop.keys('drafts').set('17', { text: 0, title: 0 });
  await pass();
  const lease = await laptop.keys('drafts').grant(600_000);
  await narrowAfter(async () => {
    await laptop.keys('drafts').set('17', { text: 0, title: 1 }, { lease });
    if (how === 'deleted') await submit();
    else await setAll(laptop, { text: 0, title: 2 }, 'drafts/17', 'submitted/17');
    if (isMerged) await hub.keys('drafts').set('17', { text: 1, title: 0 });
  });
  await world.value(laptop.engine.discardUnsent('submitted'));
  await pass();
  expect(hub.get('17', 'drafts')).toEqual({ text: Number(isMerged), title: 1 });
  await laptop.keys('drafts').revoke(lease);
  await pass();
  expect(hub.get('17', 'drafts')).toBeUndefined();
});

test.each(['earlier', 'later'])('a discard gives way to the %s write of the hub', async (when) => {
  const { hub, laptop, narrowAfter, pass, world } = await openLaptop();
  await narrowAfter(async () => {
    if (when === 'earlier') await hub.keys('drafts').set('17', 'hub');
    await pass();
    await setAll(laptop, 'part', 'drafts/17', 'submitted/17');
    await pass();
    if (when === 'later') await hub.keys('drafts').set('17', 'hub');
  });
  await world.value(laptop.engine.discardUnsent('submitted'));
  await pass();
  expect([hub, laptop].map((site) => site.get('17', 'drafts'))).toEqual(['hub', 'hub']);
  expect(laptop.status()).toMatchObject({ state: 'current', unsent: 0 });
});

test.each(['leak', 'edited'])('a transaction is discarded as a whole: %s', async (draft) => {
  const { hub, laptop, narrowAfter, pass, submit, world } = await openLaptop();
  await narrowAfter(async () => {
    if (draft === 'edited') await laptop.keys('drafts').set('17', draft);
    await submit();
    await laptop.keys('drafts').set('18', 'later');
  });
  await world.value(laptop.engine.discardUnsent('submitted'));
  await pass();
  for (const site of [hub, laptop]) {
    const found = [site.get('17', 'drafts'), site.get('18', 'drafts'), site.get('17', 'submitted')];
    expect(found).toEqual([draft, 'later', undefined]);
  }
  expect(laptop.status().state).toBe('current');
});

test('a change is owed in a namespace that is no longer replicated', async () => {
  const { hub, laptop, pass, restart } = await openLaptop();
  laptop.engine.pause();
  await laptop.keys('notes').set('note', 1);
  const shorter = await restart(laptop, { namespaces: ['submitted'] });
  await pass();
  const reason = expect.stringContaining('in "notes" stay here, because this device no longer');
  expect(shorter.status()).toMatchObject({ state: 'syncing', unsent: 1, reason });
  const longer = await restart(shorter);
  await pass();
  expect([hub.get('note', 'notes'), longer.status().state]).toEqual([1, 'current']);
});

test('a former namespace follows its grant, and one that was never shared is local', async () => {
  const { grant, laptop, pass, restart } = await openLaptop();
  const mistaken = await restart(laptop, { namespaces: [...ALL, 'cache'] });
  await pass();
  expect(mistaken.engine.mayWrite('cache')).toBe(false);
  const shorter = await restart(mistaken, { namespaces: ['drafts'] });
  await shorter.keys('cache').set('local', 1);
  await grant(['drafts', 'notes']);
  await expect(shorter.keys('submitted').delete('old')).rejects.toMatchObject(DENIED);
  expect([shorter.engine.mayWrite('notes'), shorter.status().state]).toEqual([true, 'current']);
  await grant(ALL);
  expect(shorter.engine.mayWrite('submitted')).toBe(true);
});

test('a site that is no longer a device may write again', async () => {
  const { grant, laptop, restart } = await openLaptop();
  await grant(['drafts'], ['submitted']);
  const alone = await restart(laptop, { peers: [] });
  expect(alone.engine.mayWrite('submitted')).toBe(true);
});

test.each([true, false])('a hub orders a scan only for a device of 0.8: %s', async (isOld) => {
  const { hub, laptop, narrowAfter, world } = await openLaptop();
  const codec = new MessageCodec(await loadChecksum());
  world.lines.onRequest = ({ bytes }) => {
    const request = codec.decodeRequest(bytes);
    if (isOld && request.batch) request.batch.readOnly = undefined;
    return codec.encode(request);
  };
  await narrowAfter(() => laptop.keys('submitted').set('new', 1));
  expect(hub.latest('rescan ann', '.sync') !== undefined).toBe(isOld);
});

test('a transaction waits as a whole for a namespace that is no longer replicated', async () => {
  const { hub, openTill, pass, world } = await openHub();
  const namespaces = ['shelf', 'shop'];
  const till = await openTill({ namespaces });
  await pass();
  await world.value(till.engine.close());
  const writes = namespaces.map((namespace) => ({
    namespace,
    key: 'k',
    content: Buffer.from('1'),
  }));
  await till.proposer.propose({ type: 'write', writes });
  const shorter = await openTill({ namespaces: ['shop'], machine: till.machine });
  await pass();
  expect([hub.get('k'), shorter.status().unsent]).toEqual([undefined, 2]);
  await world.value(shorter.engine.close());
  await openTill({ namespaces, machine: till.machine });
  await pass();
  expect([hub.get('k'), hub.get('k', 'shelf')]).toEqual([1, 1]);
});

test('a transaction still waits if only one of its namespaces is granted again', async () => {
  const { grant, hub, laptop, pass } = await openLaptop();
  const names = ['drafts/a', 'submitted/a'];
  laptop.engine.pause();
  await setAll(laptop, 1, ...names);
  await grant([], ALL);
  laptop.engine.resume();
  await pass();
  await grant(['drafts'], ['notes', 'submitted']);
  expect(getAll(hub, ...names)).toEqual([undefined, undefined]);
  await grant(ALL);
  expect([getAll(hub, ...names), laptop.status().state]).toEqual([[1, 1], 'current']);
});

test('a transaction waits whole if a namespace with held keys loses its grant too', async () => {
  const { grant, hub, laptop, narrowAfter, pass } = await openLaptop();
  const content = Buffer.from('1');
  const write = (key, namespaces) =>
    proposeWrites(laptop.proposer, {
      writes: namespaces.map((namespace) => ({ namespace, key, content })),
    });
  // With held keys in every writable namespace, the hub's cursor names none.
  await narrowAfter(() => write('held', ALL), []);
  laptop.engine.pause();
  await write('pair', ['drafts', 'notes']);
  await grant(['drafts']);
  laptop.engine.resume();
  await pass();
  const pairAtHub = () => ['drafts', 'notes'].map((each) => hub.get('pair', each));
  expect(pairAtHub()).toEqual([undefined, undefined]);
  await grant(ALL);
  expect([pairAtHub(), laptop.status().state]).toEqual([[1, 1], 'current']);
});

test.each([
  [['submitted', 'notes'], 'never'],
  [['notes', 'submitted'], 'never'],
  [['submitted', 'notes'], 'before'],
  [['submitted', 'notes'], 'between'],
])('two discards leave nothing in a key that both wrote: %j; cut: %s', async (order, cut) => {
  const { grant, hub, laptop, pass, world } = await openLaptop({ keepRevisions: 100 });
  laptop.engine.pause();
  await setAll(laptop, 'first', 'submitted/a', 'drafts/17');
  await setAll(laptop, 'second', 'notes/b', 'drafts/17');
  await grant(['drafts'], ['notes', 'submitted']);
  laptop.engine.resume();
  await pass();
  if (cut === 'before') await loseHistory(laptop);
  for (const namespace of order) {
    await world.value(laptop.engine.discardUnsent(namespace));
    // Only the change log is cut, since the two namespaces keep their own history.
    if (cut === 'between') for (let at = 0; at < 200; at++) await laptop.keys('local').set('n', at);
    await pass();
  }
  expect([hub, laptop].map((site) => site.get('17', 'drafts'))).toEqual(['leak', 'leak']);
  expect(laptop.status().state).toBe('current');
});

test('a write that returns after a discard loses to a later write of the hub', async () => {
  const { hub, laptop, narrowAfter, pass, submit, world } = await openLaptop();
  await narrowAfter(async () => {
    await laptop.keys('drafts').set('17', 'earlier');
    await submit();
  });
  laptop.engine.pause();
  await hub.keys('drafts').set('17', 'later');
  await pass();
  await world.value(laptop.engine.discardUnsent('submitted'));
  laptop.engine.resume();
  await pass();
  expect([hub, laptop].map((site) => site.get('17', 'drafts'))).toEqual(['later', 'later']);
});

test('a discard brings back more bytes than one command may have', async () => {
  const { hub, laptop, narrowAfter, pass, world } = await openLaptop();
  const names = Array.from({ length: 40 }, (_, at) => `drafts/${at}`);
  const text = 'x'.repeat(200_000);
  await narrowAfter(async () => {
    for (const name of names) await setAll(laptop, text, name);
    await setAll(laptop, 'part', 'submitted/17', ...names);
  });
  const propose = vi.spyOn(laptop.proposer, 'propose');
  await world.value(laptop.engine.discardUnsent('submitted'));
  const sizes = propose.mock.calls.map(([{ writes }]) =>
    writes.reduce((sum, { received }) => sum + (received?.version.content?.length ?? 0), 0),
  );
  expect(Math.max(...sizes)).toBeGreaterThan(text.length);
  expect(Math.max(...sizes)).toBeLessThan(2 ** 19);
  await pass();
  expect(getAll(hub, ...names).filter((each) => each === text)).toHaveLength(names.length);
});

test('a discarded write does not stand in for a later one that still waits', async () => {
  const { grant, hub, laptop, pass, world } = await openLaptop();
  laptop.engine.pause();
  await setAll(laptop, 'waiting', 'notes/b', 'drafts/b');
  await setAll(laptop, 'discarded', 'submitted/a', 'drafts/17');
  await setAll(laptop, 'tied', 'drafts/17', 'drafts/b');
  await grant(['drafts'], ['notes', 'submitted']);
  laptop.engine.resume();
  await pass();
  await world.value(laptop.engine.discardUnsent('submitted'));
  await pass();
  expect(getAll(hub, 'drafts/17', 'drafts/b')).toEqual(['leak', undefined]);
  await grant(ALL);
  expect(getAll(hub, 'drafts/17', 'drafts/b')).toEqual(['tied', 'tied']);
});

test('an interrupted discard lets no part of its transactions go', async () => {
  const { hub, laptop, narrowAfter, pass, world } = await openLaptop();
  const names = Array.from({ length: 250 }, (_, at) => `drafts/new-${at}`);
  await narrowAfter(() => setAll(laptop, 'part', 'submitted/17', ...names));
  const { propose } = laptop.proposer;
  let discards = 0;
  vi.spyOn(laptop.proposer, 'propose').mockImplementation((command) =>
    command.by === 'discard' && ++discards === 2
      ? Promise.reject(new Error('lost'))
      : propose(command),
  );
  await expect(world.value(laptop.engine.discardUnsent('submitted'))).rejects.toThrow('lost');
  await pass();
  expect(getAll(hub, ...names)).not.toContain('part');
  await world.value(laptop.engine.discardUnsent('submitted'));
  await pass();
  expect([...getAll(hub, ...names), ...getAll(laptop, ...names)]).not.toContain('part');
  expect(laptop.status().state).toBe('current');
});

test('a discarded write whose lease has ended deletes nothing at the hub', async () => {
  const { hub, laptop, narrowAfter, pass, world } = await openLaptop();
  const lease = await laptop.keys('drafts').grant(600_000);
  const write = (namespace) => ({ namespace, key: '17', content: Buffer.from('1') });
  const writes = [{ ...write('drafts'), lease }, write('submitted')];
  await narrowAfter(() => proposeWrites(laptop.proposer, { writes }));
  await laptop.keys('drafts').revoke(lease);
  await world.value(laptop.engine.discardUnsent('submitted'));
  await pass();
  expect([hub, laptop].map((site) => site.get('17', 'drafts'))).toEqual(['leak', 'leak']);
});

test('a small discard is one command, so it cannot fail halfway', async () => {
  const { laptop, narrowAfter, submit, world } = await openLaptop();
  await narrowAfter(async () => {
    await laptop.keys('drafts').set('17', 'earlier');
    await submit();
  });
  const propose = vi.spyOn(laptop.proposer, 'propose');
  await world.value(laptop.engine.discardUnsent('submitted'));
  expect(propose.mock.calls.filter(([{ by }]) => by === 'discard')).toHaveLength(1);
  expect(getAll(laptop, 'drafts/17', 'submitted/17')).toEqual(['earlier', undefined]);
});

test.each(['before', 'after'])('a merged key ends with its lease, %s a discard', async (when) => {
  const { hub, laptop, narrowAfter, pass, world } = await openLaptop();
  const drafts = laptop.keys('drafts');
  await drafts.set('17', { text: 0, title: 0 });
  await pass();
  const lease = await drafts.grant(600_000);
  laptop.engine.pause();
  await hub.keys('drafts').set('17', { text: 1, title: 0 });
  await drafts.set('17', { text: 0, title: 1 }, { lease });
  laptop.engine.resume();
  await pass();
  const write = (namespace) => ({ namespace, key: '17', content: Buffer.from('1'), lease });
  const writes = [write('drafts'), write('submitted')];
  await narrowAfter(() => proposeWrites(laptop.proposer, { writes }));
  if (when === 'before') await drafts.revoke(lease);
  await world.value(laptop.engine.discardUnsent('submitted'));
  await pass();
  if (when === 'after') {
    expect(laptop.get('17', 'drafts')).toEqual({ text: 1, title: 1 });
    await drafts.revoke(lease);
  }
  const { machine, machineVersion, term } = laptop;
  machine.tick({ index: 0, term, timeMs: world.clock.wallMs(), machineVersion, random: () => 0 });
  await pass();
  expect([hub, laptop].map((site) => site.get('17', 'drafts'))).toEqual([undefined, undefined]);
});

test.each([
  ['offline', 'grant'],
  ['offline', 'discard'],
  ['waiting', 'grant'],
  ['waiting', 'discard'],
])('a transaction that has left the history while %s is whole after a %s', async (when, end) => {
  const { grant, hub, laptop, narrowAfter, pass, restart, submit, world } = await openLaptop();
  await narrowAfter(async () => {
    await laptop.keys('drafts').set('before', 1);
    await submit();
    await laptop.keys('drafts').set('after', 1);
    await setAll(laptop, 1, 'drafts/pair', 'notes/pair');
    if (when === 'offline') await loseHistory(laptop);
  });
  if (when === 'waiting') await loseHistory(laptop);
  const again = await restart(laptop);
  await again.keys('drafts').set('before', 2);
  await pass();
  const [parts, free] = [
    ['drafts/17', 'submitted/17'],
    ['drafts/before', 'drafts/after', 'drafts/pair', 'notes/pair'],
  ];
  expect(getAll(hub, ...parts, ...free)).toEqual(['leak', undefined, 2, 1, 1, 1]);
  expect(again.status()).toMatchObject({ state: 'syncing', unsent: 2 });
  if (end === 'grant') await grant(ALL);
  else expect(await world.value(again.engine.discardUnsent('submitted'))).toBe(2);
  await pass();
  const expected = end === 'grant' ? [undefined, 'leak'] : ['leak', undefined];
  for (const site of [hub, again])
    expect(getAll(site, ...parts, ...free)).toEqual([...expected, 2, 1, 1, 1]);
  expect(again.status().state).toBe('current');
});

const expectUncertain = (world, laptop) =>
  expect(world.value(laptop.engine.discardUnsent('submitted'))).rejects.toMatchObject({
    code: 'ERR_COMPACTED',
  });

test('an old transaction that has written on top of a faster clock waits', async () => {
  const { hub, laptop, narrowAfter, pass, submit, world } = await openLaptop();
  hub.skewMs = 20_000;
  await hub.keys('drafts').set('17', 'leak');
  await pass();
  await narrowAfter(async () => {
    await submit();
    await pass();
    await laptop.keys('drafts').set('free', 1);
    await loseHistory(laptop);
  });
  expect(getAll(hub, 'drafts/17', 'drafts/free')).toEqual(['leak', 1]);
  // Two writes of one millisecond would look the same.
  await expectUncertain(world, laptop);
});

test('a refused write that is no longer stored holds up no other key', async () => {
  const { hub, laptop, narrowAfter, world } = await openLaptop();
  await narrowAfter(async () => {
    await laptop.keys('drafts').set('free', 1);
    await laptop.keys('submitted').set('old', 2);
    await laptop.keys('submitted').delete('old');
    await loseHistory(laptop);
  });
  expect(hub.get('free', 'drafts')).toBe(1);
  expect(await world.value(laptop.engine.discardUnsent('submitted'))).toBe(1);
});

test('a discard does not take two writes with one inherited stamp for a transaction', async () => {
  const { hub, laptop, narrowAfter, pass, world } = await openLaptop();
  hub.skewMs = 20_000;
  await setAll(hub, 'hub', 'drafts/x', 'submitted/x');
  await pass();
  await narrowAfter(async () => {
    for (const each of ['drafts', 'submitted']) await laptop.keys(each).set('x', 'mine');
    await loseHistory(laptop);
  });
  await expectUncertain(world, laptop);
  expect(laptop.get('x', 'drafts')).toBe('mine');
});

test('a discard is refused if a write that should return is no longer stored', async () => {
  const { laptop, narrowAfter, submit, world } = await openLaptop();
  await narrowAfter(async () => {
    await laptop.keys('drafts').set('17', 'edited');
    await submit();
    await loseHistory(laptop);
  });
  await expectUncertain(world, laptop);
  expect(laptop.get('17', 'submitted')).toBe('leak');
});

test('keys that have lost versions keep syncing beside an old transaction', async () => {
  const { hub, laptop, narrowAfter, pass, restart, submit } = await openLaptop();
  await narrowAfter(submit);
  for (let count = 1; count <= 12; count++) await laptop.keys('drafts').set('counter', count);
  await laptop.keys('drafts').set('gone', 1);
  await laptop.keys('drafts').delete('gone');
  await pass();
  await loseHistory(laptop);
  const again = await restart(laptop);
  await setAll(again, 13, 'drafts/counter', 'drafts/gone');
  await pass();
  expect(getAll(hub, 'drafts/17', 'drafts/counter', 'drafts/gone')).toEqual(['leak', 13, 13]);
  expect(again.status().unsent).toBe(2);
});

test.each([
  ['peer', 'submitted'],
  ['peer', 'drafts'],
  ['device', 'submitted'],
  ['device', 'drafts'],
])('a discard is refused if another %s shares %s', async (kind, namespace) => {
  const { laptop, narrowAfter, pass, submit, world } = await openLaptop();
  const grants = [{ may: 'read', namespaces: [namespace] }];
  if (kind === 'device') await laptop.engine.devices.add('phone', { grants });
  else laptop.engine.addPeer({ site: 'phone', addresses: ['phone'] });
  await world.site('phone', { namespaces: [namespace], peers: ['ann'] });
  await pass();
  await narrowAfter(submit);
  await expect(world.value(laptop.engine.discardUnsent('submitted'))).rejects.toMatchObject({
    code: 'ERR_INVALID_OPTION',
    message: expect.stringContaining('phone may have'),
  });
  expect(getAll(laptop, 'drafts/17', 'submitted/17')).toEqual([undefined, 'leak']);
  if (kind === 'device') await laptop.engine.devices.remove('phone');
  else laptop.engine.removePeer('phone');
  expect(await world.value(laptop.engine.discardUnsent('submitted'))).toBe(2);
});

test('a discard is refused if a peer is added during the call', async () => {
  const { laptop, narrowAfter, submit, world } = await openLaptop();
  await narrowAfter(submit);
  const { read } = laptop.proposer;
  let reads = 0;
  vi.spyOn(laptop.proposer, 'read').mockImplementation((query) => {
    if (++reads === 2) laptop.engine.addPeer({ site: 'phone', addresses: ['phone'] });
    return read(query);
  });
  await expect(world.value(laptop.engine.discardUnsent('submitted'))).rejects.toThrow('phone may');
});

test.each(['peer', 'device'])(
  'a %s of other namespaces does not prevent a discard',
  async (kind) => {
    const { laptop, narrowAfter, pass, submit, world } = await openLaptop();
    const grants = [{ may: 'read', namespaces: ['notes'] }];
    if (kind === 'device') await laptop.engine.devices.add('phone', { grants });
    else laptop.engine.addPeer({ site: 'phone', addresses: ['phone'] });
    await world.site('phone', { namespaces: ['notes'], peers: ['ann'] });
    await pass();
    await narrowAfter(submit);
    expect(await world.value(laptop.engine.discardUnsent('submitted'))).toBe(2);
  },
);
