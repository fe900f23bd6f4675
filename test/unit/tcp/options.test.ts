// Options of TcpTransport: the error names the wrong option, and never shows a secret.
import { TcpTransport, type TcpTransportOptions } from 'coxswain/tcp';
import { describe, expect, test } from 'vitest';
import { parseAddress } from '../../../src/host/socket-address.ts';
import { namesOption } from '../../support/names-option.ts';
import { Authority } from '../../support/tcp/authority.ts';
import { Party, until } from '../../support/tcp/party.ts';

const SECRET = 'hunter2 hunter2 hunter2 hunter2 hunter2';
const tls = new Authority().issue(['a']);
const other = new Authority().issue(['a']);

const bad: readonly (readonly [string, object | string])[] = [
  ['maxFrameBytes', { maxFrameBytes: 8191 }],
  ['maxQueuedBytes', { maxQueuedBytes: 0 }],
  ['handshakeTimeoutMs', { handshakeTimeoutMs: 2 ** 31 }],
  ['silenceMs', { silenceMs: 1.5 }],
  ['reconnectMs', { reconnectMs: 50 }],
  ['reconnectMs[0]', { reconnectMs: [0, 1] }],
  ['reconnectMs[1]', { reconnectMs: [2, 1] }],
  ['maxPending', { maxPending: '64' }],
  ['maxConnections', { maxConnections: Number.NaN }],
  ['maxFailures', { maxFailures: -1 }],
  ['listen', { listen: '127.0.0.1' }],
  ['clock', { clock: Date }],
  ['logger', { logger: { warn: () => undefined } }],
  ['insecure', { insecure: 'yes' }],
  ['insecure', { insecure: true, tls }],
  ['secret', { secret: SECRET, tls }],
  ['secret', { secret: SECRET, insecure: true }],
  ['secret', { secret: SECRET.slice(0, 15) }],
  ['secret', { secret: [] }],
  ['secret', { secret: [SECRET, 5] }],
  ['secret', { secret: { value: SECRET } }],
  ['secrets', { secrets: SECRET }],
  ['key', { key: SECRET }],
  ['tls', { tls: SECRET }],
  ['tls', { tls: null }],
  ['tls', { tls: { ...tls, key: SECRET } }],
  ['tls', { tls: { ...tls, key: other.key } }],
  ['tls', { tls: { ...tls, cert: '' } }],
  ['tls', { tls: { cert: tls.cert, key: tls.key } }],
  ['isMember', { tls, isMember: true }],
  ['isMember', { isMember: () => true }],
  ['options', 'x'],
];

test.each(bad)('an error names the option %s when it is wrong (%#)', (name, options) => {
  const make = () => new TcpTransport(options as TcpTransportOptions);
  expect(make).toThrow(expect.objectContaining({ code: 'ERR_INVALID_OPTION' }));
  expect(make).toThrow(namesOption(name));
  expect(make).not.toThrow(/hunter2|PRIVATE KEY/);
});

test.each(['a', 'a:', ':1', 'a:65536', 'a:1:2', '::1:80', '[a]:80', '[::1]', 'a:-1', 'a:1 '])(
  '%o is refused as an address',
  (text) => expect(() => parseAddress('listen', text)).toThrow(`listen is '${text}'`),
);

describe('the generated secret', () => {
  const DEFAULTS = { insecure: false };

  test('serves no other machine', async () => {
    for (const address of ['0.0.0.0:0', '[::]:0', '10.0.0.1:1', 'a.example:1']) {
      const refusal = { code: 'ERR_INVALID_OPTION', message: expect.stringContaining('insecure') };
      await expect(new Party('a', address, DEFAULTS).open()).rejects.toMatchObject(refusal);
    }
    await new Party('a', '0.0.0.0:0', { insecure: true }).open();
    await new Party('a', 'a.example:1', { listen: '0.0.0.0:0', secret: SECRET }).open();
  });

  test('is not used to call another machine', async () => {
    const a = new Party('a', '127.0.0.1:0', DEFAULTS);
    await a.open();
    a.knows({ id: 'b', address: '192.0.2.1:1' });
    await until(() => a.faultOf('b') !== undefined);
    expect(a.faultOf('b')).toMatch(/^it is at 192\.0\.2\.1; accepted: .*'insecure: true'$/);
  });
});
