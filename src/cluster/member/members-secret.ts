// Authenticates members that were given neither `secret` nor `tls`: they share a generated secret.
//
// Members of 0.8.0 speak plain text instead. So a member also speaks it, until no such member can
// come back and all members have proved the secret. A file then ends plain text for good. A member
// without a store admits no plain caller, unless a member on its list answers only in plain text.
import { jsonFileText } from '../../disk/index.ts';
import { ensureGenerated, isLoopback, pause } from '../../host/index.ts';
import { KV_SINCE } from '../../kv/internal.ts';
import type { NodeStatus } from '../../node/index.ts';
import { PlainFallback } from '../../tcp/internal.ts';
import type { ClusterSettings } from '../options/settings.ts';
import type { SideFiles } from '../side-files.ts';

type SecretSettings = Pick<
  ClusterSettings,
  'clock' | 'createTransport' | 'logger' | 'tcp' | 'upgradeFromPlain'
>;

const FILE = 'authenticated.json';
const POLL_MS = 100;
const ONE_HOST =
  'a loopback address. Members on several hosts must authenticate each other, also with ' +
  'insecure: give all the same COXSWAIN_SECRET, or the option secret or tls. For a cluster of ' +
  '0.8.0 that has neither, also set COXSWAIN_UPGRADE_FROM_PLAIN=true during the upgrade';
const OTHER_SECRET =
  'this member still accepts connections without a secret, because another member has a ' +
  'different one. Run all members as one user with one home directory, or give all the same ' +
  'COXSWAIN_SECRET and COXSWAIN_UPGRADE_FROM_PLAIN=true';

export class MembersSecret {
  readonly security: PlainFallback;
  readonly #settings: SecretSettings;
  readonly #files: SideFiles | undefined;

  /** Returns undefined if the options alone secure the transport. Throws ERR_INVALID_OPTION. */
  static of(settings: SecretSettings, files?: SideFiles): MembersSecret | undefined {
    const { createTransport, tcp, upgradeFromPlain } = settings;
    if (createTransport !== undefined || tcp.tls !== undefined) return undefined;
    if (tcp.secret !== undefined && !upgradeFromPlain) return undefined;
    return new MembersSecret(settings, files);
  }

  private constructor(settings: SecretSettings, files: SideFiles | undefined) {
    const { secret } = settings.tcp;
    this.#settings = settings;
    this.#files = files;
    this.security = new PlainFallback(secret ?? ensureGenerated('secret'), (host) =>
      secret !== undefined || isLoopback(host) ? undefined : ONE_HOST,
    );
  }

  /** Call it when the data directory is prepared, before a store is created there. */
  load(): void {
    if (this.#files?.has(FILE) === true) this.security.end();
    else if (this.#files?.hasStore === true) this.security.admitPlainCallers();
  }

  /** Ends plain text as soon as no member needs it. It never rejects. */
  async endPlainText(status: () => NodeStatus, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#settings;
    if (this.#files?.has(FILE) !== false) return;
    let hasWarned = false;
    for (; !signal.aborted; await pause(clock, POLL_MS, signal)) {
      const { id: self, learners, machineVersion, voters } = status();
      if (machineVersion < KV_SINCE.membersSecret) continue;
      const others = [...voters, ...learners].filter((id) => id !== self);
      if (others.every((id) => this.security.hasProved(id))) return this.#end(this.#files);
      const members = others.filter((id) => this.security.hasProved(id) === false);
      if (members.length === 0 || hasWarned) continue;
      hasWarned = true;
      logger.warn({ members }, OTHER_SECRET);
    }
  }

  async #end(files: SideFiles): Promise<void> {
    this.security.end();
    await files.write(FILE, jsonFileText({ format: 1 })).catch((err: unknown) => {
      this.#settings.logger.warn({ err }, `${FILE} could not be written into the data directory`);
    });
  }
}
