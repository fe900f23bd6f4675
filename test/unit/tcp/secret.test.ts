// Members that share a secret reach each other, also while the secret is being replaced.
import { expect, test } from 'vitest';
import { openParty, type Party, Stranger, until } from '../../support/tcp/party.ts';
import { helloOf } from '../../support/tcp/talk.ts';

const [OLD, NEW] = ['the old secret, which was drawn once', 'the new secret, which is drawn anew'];

test('a wrong secret is refused on both sides, and logged on neither', async () => {
  const [a, b] = [await openParty('a', { secret: OLD }), await openParty('b', { secret: NEW })];
  a.knows(b);
  b.knows(a);
  await until(() => a.logged.length > 1 && b.logged.length > 1);
  const all = JSON.stringify([a.logged, b.logged, a.faultOf('b'), b.faultOf('a')]);
  expect(all).not.toMatch(/old secret|new secret/);
  expect([...a.heard, ...b.heard]).toEqual([]);
});

test('a caller without any secret is refused', async () => {
  const a = await openParty('a', { secret: OLD });
  const stranger = new Stranger(a.address).say(helloOf('b', 'a'));
  await until(() => stranger.isClosed);
  expect(a.transport.peers()).toEqual([]);
});

test('a secret can be replaced member by member without losing a connection', async () => {
  const steps = [[OLD], [OLD, NEW], [NEW, OLD], [NEW]];
  const ids = ['a', 'b', 'c'];
  const parties = new Map<string, Party>();
  for (const secret of steps) {
    for (const id of ids) {
      await parties.get(id)?.transport.close();
      parties.set(id, await openParty(id, { secret }));
      const all = [...parties.values()];
      for (const one of all) one.knows(...all.filter((other) => other !== one));
      for (const one of all) {
        for (const other of all) if (one !== other) await one.reaches(other, `${secret}`);
      }
    }
  }
});

test('a member takes new secrets, and ends connections made with a withdrawn one', async () => {
  const [a, b] = [await openParty('a', { secret: OLD }), await openParty('b', { secret: OLD })];
  a.knows(b);
  b.knows(a);
  await a.reaches(b, 'with the old secret');
  a.transport.setSecret([NEW, OLD]);
  expect(a.transport.peers()).toMatchObject([{ connected: true }]);
  a.transport.setSecret(NEW);
  await until(() => b.transport.peers()[0]?.connected === false);
  b.transport.setSecret(NEW);
  await a.reaches(b, 'with the new secret');
});

test('a transport without a secret refuses to take one later', async () => {
  const { transport } = await openParty('a');
  expect(() => transport.setSecret(NEW)).toThrow("a transport that has the option 'secret'");
});
