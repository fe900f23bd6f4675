// Mutual TLS 1.3. A certificate is valid only for the members whose ids are among its names. That
// it comes from the right authority is not enough.
import type { X509Certificate } from 'node:crypto';
import { connect, createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';
import type { MemberId } from '../contracts/index.ts';
import { messageOf } from '../lib/error-helpers.ts';
import { ready, type Secured, type Security } from './security.ts';
import { acceptTls } from './tls-server.ts';

/** The certificate and key of a member, and the authorities that it trusts, for mutual TLS. */
export interface Certificates {
  /** This member's own certificate in PEM format, followed by any intermediate certificates. */
  readonly cert: string | Buffer;
  /** The private key of `cert`, in PEM format. */
  readonly key: string | Buffer;
  /** The authorities that issue the members' certificates, in PEM format. No others are trusted. */
  readonly ca: string | Buffer | readonly (string | Buffer)[];
}

/** Is called for every connection, so renewed certificates need no restart. */
export type CertificateSource = () => Certificates | PromiseLike<Certificates>;

/** Returns true if the holder of this certificate is the member with this id. */
export type MemberCheck = (id: MemberId, certificate: X509Certificate) => boolean;

export function createCertificates(
  source: CertificateSource,
  isMember: MemberCheck = isNamed,
): Security {
  const optionsOf = async () => secureOptions(await source());
  // A peer whose certificate is refused is told why, in answer to its hello. So TLS accepts it
  // first.
  const versions = { minVersion: 'TLSv1.3', maxVersion: 'TLSv1.3' } as const;
  const tls13 = { ...versions, rejectUnauthorized: false } as const;
  const secured = (socket: TLSSocket): Secured => {
    return { socket, refuse: (id) => refusalOf(socket, id, isMember) };
  };
  return {
    refuseHost: () => undefined,
    dial: async (at, _attempt, signal) => {
      const options = { ...(await optionsOf()), ...tls13, ...at };
      // `refuse` compares the certificate with the member's id. The name of the host does not
      // matter.
      const socket = connect({ ...options, checkServerIdentity: () => undefined });
      return secured(await ready(socket, 'secureConnect', signal));
    },
    accept: async (caller) => {
      const server = createServer({ ...(await optionsOf()), ...tls13, requestCert: true });
      return secured(await acceptTls(server, caller));
    },
  };
}

/**
 * `ca` is a list, because an empty string would stand for all authorities that the system trusts.
 */
export function secureOptions({ ca, cert, key }: Certificates): SecureContextOptions {
  return { ca: [ca].flat(), cert, key };
}

function refusalOf(socket: TLSSocket, id: MemberId, isMember: MemberCheck): string | undefined {
  const certificate = socket.getPeerX509Certificate();
  // Both sides log the reason, so it must say whose certificate is meant.
  const subject = `the certificate of ${id}`;
  if (!socket.authorized || certificate === undefined) {
    return `${subject} is not accepted: ${socket.authorizationError}`;
  }
  try {
    // Only true counts. An async `isMember` returns a promise, which would let everybody in.
    return isMember(id, certificate) === true ? undefined : `${subject} does not name ${id}`;
  } catch (cause) {
    return `${subject} could not be checked: ${messageOf(cause)}`;
  }
}

/** The id must be one of the DNS names of the certificate. A name with `*` matches no member. */
function isNamed(id: MemberId, certificate: X509Certificate): boolean {
  return certificate.checkHost(id, { subject: 'never', wildcards: false }) === id;
}
