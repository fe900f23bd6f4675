// Secrets that change while sites run, and the one rule for them.
import { HttpCarrier } from 'coxswain/carriers';
import { TcpTransport } from 'coxswain/tcp';
import { expect, test, vi } from 'vitest';
import { askUs, curl, openCarrier, serve } from '../../support/carriers/sites.ts';

const [OLD, NEW] = ['the-secret-of-last-year', 'the-secret-of-this-year'];

async function pair(atEu: string | string[], atUs: string | string[], answer = undefined) {
  const eu = await openCarrier('eu', undefined, { secrets: { us: atEu } });
  const us = await openCarrier('us', answer, { secrets: { eu: atUs } });
  const sent: unknown[] = [];
  const address = await serve((request, response) => {
    sent.push(request.headers.authorization);
    us.handler(request, response);
  });
  return { address, eu, sent, us };
}

test.each([
  ['16 characters', 'x'.repeat(16)],
  ['spaces', ' one random text that all members of both sites know '],
  ['umlauts', 'ein-geheimnis-für-zwei-und-für-niemanden-sonst-🔑'],
  ['a line break', 'read from a file, and never trimmed\n'],
  ['20,000 characters', 'x'.repeat(20_000)],
])('a secret with %s works in HttpCarrier, and TcpTransport takes it', async (_what, secret) => {
  const { address, eu } = await pair(secret, secret);
  expect(JSON.parse(await askUs(eu, address)).from).toBe('eu');
  eu.setSecrets({ us: `${secret}!` });
  await expect(askUs(eu, address)).rejects.toMatchObject({ code: 'ERR_PEER_REFUSED' });
  expect(() => new TcpTransport({ secret })).not.toThrow();
});

test('a secret of 15 characters is refused by HttpCarrier and TcpTransport alike', () => {
  const secret = 'x'.repeat(15);
  const accepted = 'accepted: a random string of 16 characters or more, or a list of them';
  expect(() => new HttpCarrier({ secrets: { us: secret } })).toThrow(accepted);
  expect(() => new TcpTransport({ secret })).toThrow(accepted);
});

test('curl can send a secret with spaces as it is', async () => {
  const secret = 'one random text with spaces';
  const { address } = await pair(secret, secret);
  const { status } = await curl(`${address}/sync`, {
    headers: { authorization: `Bearer ${secret}` },
  });
  expect(status).toBe(200);
});

test('a caller tries its next secret when one is refused, and then stays with it', async () => {
  const { address, eu, sent, us } = await pair([NEW, OLD], OLD);
  await askUs(eu, address);
  await askUs(eu, address);
  us.setSecrets({ eu: NEW });
  await askUs(eu, address);
  expect(sent).toEqual([NEW, OLD, OLD, OLD, NEW].map((secret) => `Bearer ${secret}`));
});

test('a site accepts each secret of a list, and a site that is added later', async () => {
  const { address, us } = await pair(OLD, [NEW, OLD]);
  const from = async (secret: string) => {
    const headers = { authorization: `Bearer ${secret}` };
    const { body, status } = await curl(`${address}/sync`, { headers });
    return status === 200 ? JSON.parse(body).from : status;
  };
  expect([await from(OLD), await from(NEW)]).toEqual(['eu', 'eu']);
  us.setSecrets({ eu: NEW, asia: 'the-secret-of-asia' });
  expect(() => us.setSecrets({ eu: OLD, asia: 'short' })).toThrow('secrets.asia');
  const all = await Promise.all([OLD, NEW, 'the-secret-of-asia'].map(from));
  expect(all).toEqual([401, 'eu', 'asia']);
});

test('a request that waits gets no response once its secret was withdrawn', async () => {
  const { address, eu, us } = await pair(OLD, OLD, async () => {
    us.setSecrets({ eu: NEW });
    return Buffer.from('written after the change');
  });
  await expect(askUs(eu, address)).rejects.toMatchObject({ code: 'ERR_PEER_REFUSED' });
});

test('a request is not handled if its secret is withdrawn while the body arrives', async () => {
  const answer = vi.fn(async () => Buffer.from('applied'));
  const { eu, us } = await pair(OLD, OLD, answer);
  const address = await serve((request, response) => {
    request.once('end', () => us.setSecrets({ eu: NEW }));
    us.handler(request, response);
  });
  await expect(askUs(eu, address)).rejects.toMatchObject({ code: 'ERR_PEER_REFUSED' });
  expect(answer).not.toHaveBeenCalled();
});
