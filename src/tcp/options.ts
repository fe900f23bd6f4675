// The options of TcpTransport, their defaults and their checks.
import { createSecureContext } from 'node:tls';
import type { Clock, Logger } from '../contracts/index.ts';
import {
  checkBoolean,
  checkFunctions,
  checkInteger,
  checkObject,
  guardLogger,
  invalidOption,
  parseAddress,
  systemClock,
} from '../host/index.ts';
import { checkKnown, MAX_TIMER_MS } from '../lib/check-arguments.ts';
import {
  type CertificateSource,
  type Certificates,
  createCertificates,
  type MemberCheck,
  secureOptions,
} from './certificates.ts';
import { NOT_SHOWN, PLAIN, type Security } from './security.ts';
import { createSharedSecret } from './shared-secret.ts';

/**
 * Give one of `tls`, `secret` and `insecure`. Without them, the members share the generated secret
 * in `~/.coxswain/secret`, so they must run as one user on one host, with loopback addresses.
 */
export interface TcpTransportOptions {
  /**
   * Mutual TLS: certificates, or a function that returns them and is called for every connection.
   */
  readonly tls?: Certificates | CertificateSource;
  /**
   * Tells whether a certificate belongs to a member. Only with `tls`. Default: the member's id is
   * one of the DNS names in the certificate.
   */
  readonly isMember?: MemberCheck;
  /**
   * A random string of 16 characters or more that all members share. To replace it without a pause,
   * give several: calls use the first one, and all are accepted. `setSecret` changes it later.
   */
  readonly secret?: string | readonly string[];
  /** True: plain text on any network, without proof of who is at the other end. Default false. */
  readonly insecure?: boolean;
  /** The `host:port` to listen at. Default: the member's own address. */
  readonly listen?: string;
  /**
   * The longest frame, in bytes, at least 8192. Use the same value on every member. Default 8 MiB.
   */
  readonly maxFrameBytes?: number;
  /**
   * The most bytes that wait for one peer, for each of three levels of urgency. Further frames are
   * dropped. Default 32 MiB.
   */
  readonly maxQueuedBytes?: number;
  /** How long a call may take until both sides can send frames, in ms. Default 5000. */
  readonly handshakeTimeoutMs?: number;
  /** A connection on which nothing was heard for so long is replaced, in ms. Default 3000. */
  readonly silenceMs?: number;
  /**
   * The time between two calls to a member that cannot be reached, in ms: at first, and at most.
   * Default [50, 2000].
   */
  readonly reconnectMs?: readonly [number, number];
  /** The most callers at a time that have not yet proved to be members: a count. Default 64. */
  readonly maxPending?: number;
  /** The most connections at a time that other members have opened: a count. Default 256. */
  readonly maxConnections?: number;
  /**
   * An address with so many failed calls within a minute gets no answer for the rest of it: a
   * count. Default 100.
   */
  readonly maxFailures?: number;
  /** Logs refused and lost connections. Default: warnings and errors go to stderr. */
  readonly logger?: Logger;
  /** Default: the system's. */
  readonly clock?: Clock;
}

export interface TcpSettings
  extends Required<
    Omit<TcpTransportOptions, 'tls' | 'isMember' | 'secret' | 'insecure' | 'listen' | 'logger'>
  > {
  readonly security: Security;
  readonly listen: string | undefined;
  readonly logger: Logger;
}

const defaults = {
  maxFrameBytes: 8 * 1024 * 1024,
  maxQueuedBytes: 32 * 1024 * 1024,
  handshakeTimeoutMs: 5000,
  silenceMs: 3000,
  maxPending: 64,
  maxConnections: 256,
  maxFailures: 100,
} as const;

const OTHERS = [
  'clock',
  'insecure',
  'isMember',
  'listen',
  'logger',
  'reconnectMs',
  'secret',
  'tls',
];

/** Throws ERR_INVALID_OPTION. */
export function checkTcpOptions(
  options: TcpTransportOptions,
): Omit<TcpSettings, 'security'> & { readonly security: Security | undefined } {
  checkObject('options', options);
  // A secret may stand under a misspelt name, so the error shows no values.
  const names = Object.fromEntries(Object.keys(options).map((name) => [name, NOT_SHOWN]));
  checkKnown('', names, [...Object.keys(defaults), ...OTHERS]);
  const numbers = { ...defaults };
  for (const name of Object.keys(defaults) as (keyof typeof defaults)[]) {
    const value = options[name];
    if (value === undefined) continue;
    const least = name === 'maxFrameBytes' ? 8192 : 1;
    checkInteger(name, value, least, name.endsWith('Ms') ? MAX_TIMER_MS : 2 ** 32 - 2);
    Object.assign(numbers, { [name]: value });
  }
  const { clock = systemClock, listen, logger, reconnectMs = [50, 2000] } = options;
  if (!Array.isArray(reconnectMs)) throw invalidOption('reconnectMs', reconnectMs, 'two numbers');
  checkInteger('reconnectMs[0]', reconnectMs[0], 1, MAX_TIMER_MS);
  checkInteger('reconnectMs[1]', reconnectMs[1], reconnectMs[0], MAX_TIMER_MS);
  if (listen !== undefined) parseAddress('listen', listen);
  checkFunctions('clock', clock, ['now', 'wallMs', 'after', 'soon']);
  if (logger !== undefined) checkFunctions('logger', logger, ['debug', 'info', 'warn', 'error']);
  const safe = guardLogger(logger);
  return { ...numbers, clock, listen, logger: safe, reconnectMs, security: securityOf(options) };
}

function securityOf(options: TcpTransportOptions): Security | undefined {
  const { insecure = false, isMember, secret, tls } = options;
  checkBoolean('insecure', insecure);
  if ([tls !== undefined, secret !== undefined, insecure].filter(Boolean).length > 1) {
    const name = secret === undefined ? 'insecure' : 'secret';
    throw invalidOption(name, NOT_SHOWN, "one of 'tls', 'secret' and 'insecure'");
  }
  if (isMember !== undefined && (typeof isMember !== 'function' || tls === undefined)) {
    throw invalidOption('isMember', isMember, "a function, for 'tls'");
  }
  if (secret !== undefined) return createSharedSecret(secret);
  if (tls === undefined) return insecure ? PLAIN : undefined;
  if (typeof tls === 'function') return createCertificates(tls, isMember);
  if (isUsable(tls)) return createCertificates(() => tls, isMember);
  const accepted = 'an object with cert, its key, and ca, in PEM format';
  throw invalidOption('tls', NOT_SHOWN, accepted);
}

function isUsable(tls: Certificates): boolean {
  try {
    createSecureContext(secureOptions(tls));
    return Boolean(tls.cert && tls.key);
  } catch {
    return false;
  }
}
