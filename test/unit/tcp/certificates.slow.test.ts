// With certificates, a caller is the member that its certificate names, and no other.
import type { X509Certificate } from 'node:crypto';
import type { Certificates } from 'coxswain/tcp';
import { expect, test } from 'vitest';
import { Authority } from '../../support/tcp/authority.ts';
import { openParty, until } from '../../support/tcp/party.ts';

const authority = new Authority();
const a = authority.issue(['a']);
const b = authority.issue(['b']);

test('members whose certificates name them reach each other', async () => {
  const [one, other] = [await openParty('a', { tls: a }), await openParty('b', { tls: b })];
  one.knows(other);
  await one.reaches(other, 'hello');
  await other.reaches(one, 'hello');
});

const refused: readonly (readonly [string, Certificates, string])[] = [
  ['has expired', authority.issue(['b'], -1), 'is not accepted: CERT_HAS_EXPIRED'],
  ['names another member', authority.issue(['c', 'bb', 'b.c']), 'does not name b'],
  ['is from another authority', { ...new Authority().issue(['b']), ca: a.ca }, 'is not accepted: '],
];

test.each(refused)(
  'a certificate that %s is refused, by the caller and by the called member',
  async (_, tls, why) => {
    const [one, other] = [await openParty('a', { tls: a }), await openParty('b', { tls })];
    one.knows(other);
    await until(() => one.faultOf('b') !== undefined && other.logged.length > 0);
    expect(one.faultOf('b')).toContain(why);
    expect(other.logged[0]).toContain(`the other side refused: the certificate of b ${why}`);
    one.knows();
    other.knows(one);
    await until(() => other.faultOf('a') !== undefined);
    expect(other.faultOf('a')).toContain(`the other side refused: the certificate of b ${why}`);
    expect(one.logged.at(-1)).toContain(`the certificate of b ${why}`);
    expect([...one.heard, ...other.heard]).toEqual([]);
  },
);

test('certificates can be renewed without a restart', async () => {
  let mine = authority.issue(['a'], -1);
  const [one, other] = [
    await openParty('a', { tls: () => mine }),
    await openParty('b', { tls: b }),
  ];
  one.knows(other);
  await until(() => one.faultOf('b')?.includes('CERT_HAS_EXPIRED') === true);
  mine = a;
  await one.reaches(other, 'renewed');
});

test('a certificate source that fails, or never answers, only ends the call', async () => {
  const never = new Promise<Certificates>(() => undefined);
  const sources = [() => Promise.reject(new Error('no such file')), () => never];
  for (const [at, tls] of sources.entries()) {
    const one = await openParty('a', { tls, handshakeTimeoutMs: 100 });
    const other = (await openParty('b', { tls: b })).knows(one);
    one.knows(other);
    const why = ['no such file', 'the handshake took more than 100 ms'][at];
    await until(() => one.logged.some((line) => line.includes(`"peer":"b","reason":"${why}"`)));
    await until(() => other.faultOf('a') !== undefined);
    await one.transport.close();
  }
});

test('an isMember that throws, or returns a promise, admits nobody', async () => {
  const answers: readonly ((id: string, certificate: X509Certificate) => boolean)[] = [
    () => {
      throw new Error('no list of members');
    },
    (async () => false) as unknown as () => boolean,
  ];
  for (const isMember of answers) {
    const [one, other] = [
      await openParty('a', { tls: a, isMember }),
      await openParty('b', { tls: b }),
    ];
    other.knows(one);
    await until(() => one.logged.length > 0);
    expect(one.logged[0]).toMatch(/no list of members|does not name b/);
  }
});

test('an id that only resembles a name in the certificate is refused', async () => {
  const tls = authority.issue(['b', '*.example', 'x.example']);
  const one = await openParty('a', { tls: a });
  for (const id of ['B', 'b\0', 'b\0b', '', 'y.example', '.example']) {
    const other = (await openParty(id, { tls })).knows(one);
    await until(() => other.faultOf('a') !== undefined);
    expect(other.faultOf('a')).toMatch(
      /certificate of .* (does not name|could not be checked: Invalid)/,
    );
  }
  await (await openParty('x.example', { tls })).knows(one).reaches(one, 'hello');
});
