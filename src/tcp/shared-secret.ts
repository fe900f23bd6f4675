// TLS 1.3 with a pre-shared key (PSK), derived from a secret that all members share. Each
// connection has fresh session keys. Anybody who knows the secret can pose as any member.
import { hkdfSync } from 'node:crypto';
import type { Socket } from 'node:net';
import { connect, createServer, type TlsOptions } from 'node:tls';
import { checkSecrets, ensureGenerated, isLoopback } from '../host/index.ts';
import { lost, plain, ready, type Security } from './security.ts';
import { acceptTls } from './tls-server.ts';

interface Key {
  /** Tells the other side which secret is used, without revealing it. */
  readonly name: string;
  readonly psk: Buffer;
}

/** Sets everything that matters, because a process may have changed the defaults of Node.js. */
const tls13: Pick<TlsOptions, 'ciphers' | 'maxVersion' | 'minVersion'> = {
  minVersion: 'TLSv1.3',
  maxVersion: 'TLSv1.3',
  // Keys that SHA-256 derives need this suite.
  ciphers: 'TLS_AES_128_GCM_SHA256',
};

/** Calls use the first secret. Incoming calls may use any of them. Throws ERR_INVALID_OPTION. */
export function createSharedSecret(given: string | readonly string[]): Security {
  let keys = checkSecrets('secret', given).map(keyOf);
  const keyNamed = (name: string) => keys.find((key) => key.name === name)?.psk ?? null;
  /** The name of the key that each open socket was secured with. */
  const sockets = new Map<Socket, string>();
  const track = (socket: Socket, name: string) => {
    if (!sockets.has(socket)) socket.once('close', () => sockets.delete(socket));
    sockets.set(socket, name);
  };
  return {
    setSecret: (secret) => {
      keys = checkSecrets('secret', secret).map(keyOf);
      // Whoever has connected with a secret that has leaked must not stay connected.
      for (const [socket, name] of sockets) if (keyNamed(name) === null) socket.destroy();
    },
    refuseHost: () => undefined,
    dial: async (at, attempt, signal) => {
      // While a secret is being replaced, the other side may not know the first one.
      const { name, psk } = keys[attempt % keys.length] as Key;
      const pskCallback = () => ({ psk, identity: name });
      // Node.js calls this only if the other side shows a certificate instead of using the secret.
      const checkServerIdentity = () => lost('the other side does not know the secret');
      // Without `rejectUnauthorized`, NODE_TLS_REJECT_UNAUTHORIZED=0 would accept the certificate.
      const sure = { checkServerIdentity, rejectUnauthorized: true };
      const socket = connect({ ...at, ...tls13, ...sure, pskCallback });
      track(socket, name);
      return plain(await ready(socket, 'secureConnect', signal).catch(explainAlert));
    },
    accept: async (caller) => {
      const pskCallback = (socket: Socket, name: string) => {
        const psk = keyNamed(name);
        if (psk !== null) track(socket, name);
        return psk;
      };
      return plain(await acceptTls(createServer({ ...tls13, pskCallback }), caller));
    },
  };
}

const LOCAL_HOSTS =
  "a loopback address, or any other one with 'tls', with 'secret', or, if you trust everybody " +
  "on the network, with 'insecure: true'";

/** Other users of a host can call a loopback address too. Throws ERR_INVALID_OPTION. */
export function createLocalSecret(): Security {
  const { accept, dial } = createSharedSecret(ensureGenerated('secret'));
  return { accept, dial, refuseHost: (host) => (isLoopback(host) ? undefined : LOCAL_HOSTS) };
}

/** OpenSSL says only that the other side has ended the handshake. */
function explainAlert(error: NodeJS.ErrnoException): never {
  if (!/alert handshake failure/.test(error.message)) throw error;
  throw lost('the other side has refused the handshake: it has another secret, or uses tls');
}

function keyOf(secret: string): Key {
  const derive = (use: string, bytes: number) =>
    Buffer.from(hkdfSync('sha256', secret, '', `coxswain tcp 1 ${use}`, bytes));
  return { name: derive('name', 8).toString('hex'), psk: derive('key', 32) };
}
