// Announces that a member's certificates are about to expire.
//
// Open connections outlive their certificates. So nothing fails at the expiry itself, and the
// cluster stops only at the second restart afterwards.
import { X509Certificate } from 'node:crypto';
import type { Clock } from '../../contracts/index.ts';
import { pause } from '../../host/index.ts';
import { EXPIRY_NOTICE_MS } from '../../monitor/internal.ts';
import type { ClusterSettings } from '../options/settings.ts';

type WatchedSettings = Pick<ClusterSettings, 'ca' | 'https' | 'logger'> & {
  readonly tcp: Pick<ClusterSettings['tcp'], 'tls'>;
};

const READ_EVERY_MS = 600_000;
const WARN_EVERY_MS = 86_400_000;
const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const SUBJECTS = {
  member: "this member's certificate",
  authority: "the certificate of the members' authority",
  https: 'the certificate for HTTPS',
  'https-authority': 'the certificate of the authority for HTTPS',
};

type CertificateKind = keyof typeof SUBJECTS;
type Pem = string | Buffer | readonly (string | Buffer)[];

export class CertificateWatch {
  readonly #settings: WatchedSettings;
  readonly #clock: Clock;
  readonly #expiriesMs = new Map<string, number>();
  readonly #warnedMs = new Map<string, number>();

  constructor(settings: WatchedSettings, clock: Clock) {
    this.#settings = settings;
    this.#clock = clock;
  }

  /** By the kind of certificate. The time is negative after the expiry. */
  remainingMs(): readonly (readonly [kind: string, ms: number])[] {
    return [...this.#expiriesMs].map(([kind, atMs]) => [kind, atMs - this.#clock.wallMs()]);
  }

  /** It never rejects. A certificate that cannot be read keeps its last known expiry. */
  async run(signal: AbortSignal): Promise<void> {
    const { https, tcp } = this.#settings;
    if (https === undefined && tcp.tls === undefined) return;
    const failed = (option: string) => (err: unknown) =>
      this.#warn(option, { err }, `the expiry of the certificate in ${option} could not be read`);
    while (!signal.aborted) {
      await this.#readHttps().catch(failed('https'));
      await this.#readTls().catch(failed('tls'));
      await pause(this.#clock, READ_EVERY_MS, signal);
    }
  }

  async #readHttps(): Promise<void> {
    const { ca, https } = this.#settings;
    if (https !== undefined) this.#noteChain('https', 'https-authority', https().cert, ca);
  }

  async #readTls(): Promise<void> {
    const { tls } = this.#settings.tcp;
    if (tls === undefined) return;
    const { ca, cert } = typeof tls === 'function' ? await tls() : tls;
    this.#noteChain('member', 'authority', cert, ca);
  }

  #noteChain(
    kind: CertificateKind,
    authority: CertificateKind,
    cert: Pem,
    ca: Pem | undefined,
  ): void {
    const chain = parse(cert);
    this.#note(kind, Math.min(...chain.map(expiryOf)));
    // During a rotation, the list also has an authority on which this member does not depend.
    const trusted = ca === undefined ? [] : parse(ca);
    const issuers = trusted.filter(({ publicKey }) => chain.some((own) => own.verify(publicKey)));
    if (issuers.length === 0) this.#expiriesMs.delete(authority);
    else this.#note(authority, Math.max(...issuers.map(expiryOf)));
  }

  #note(certificate: CertificateKind, atMs: number): void {
    this.#expiriesMs.set(certificate, atMs);
    const leftMs = atMs - this.#clock.wallMs();
    if (leftMs >= EXPIRY_NOTICE_MS) return;
    const what = `${SUBJECTS[certificate]} ${leftMs > 0 ? 'expires' : 'expired'}`;
    const when = new Date(atMs).toISOString();
    this.#warn(what, { certificate }, `${what} at ${when}. Renew it, or new connections will fail`);
  }

  #warn(topic: string, fields: object, message: string): void {
    const nowMs = this.#clock.now();
    if (nowMs - (this.#warnedMs.get(topic) ?? Number.NEGATIVE_INFINITY) < WARN_EVERY_MS) return;
    this.#warnedMs.set(topic, nowMs);
    this.#settings.logger.warn(fields, message);
  }
}

function parse(pem: Pem): readonly X509Certificate[] {
  const blocks = [pem].flat().join('\n').match(PEM);
  if (blocks === null) throw new Error('there is no certificate in PEM format');
  return blocks.map((block) => new X509Certificate(block));
}

function expiryOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}
