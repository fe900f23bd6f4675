// What a member of a hub keeps in memory about one device: where its grants are, and how much of
// its limits the device has used. The limits keep one device from stopping the others.
import { CoxswainError } from '../../errors.ts';
import { type Grant, isGranted } from '../../lib/grants.ts';
import type { SiteLog } from '../../versions/index.ts';
import type { Lines } from '../../versions/internal.ts';
import { metadataRevision, readMetadata } from '../common/metadata-keys.ts';

/** A split loses no write, but blocks the hub for a moment, and lengthens vectors. */
const MAX_RESTORES = 16;
const RESTORES_MS = 3_600_000;
/** Each namespace has a receiver, which stays until the member closes. */
const MAX_NEW_NAMESPACES = 2000;

/** The key `device NAME` in `.sync`. */
export interface StoredGrants {
  readonly grants: readonly Grant[];
  /** The names and patterns of earlier grants. The device may still have their keys. */
  readonly former?: readonly string[];
}

export class DeviceSession {
  readonly site: string;
  /** The lines of third sites that the device has sent on request. The hub does not store them. */
  claimedLines: Lines = {};
  /** The device is `syncing` until its cursor has this revision. See `SiteHeader.hasNews`. */
  announced = 0;
  /** The revision of the grants under which the hub has warned of a missing one. */
  warnedAt: number | undefined;
  /** Likewise, for a change in a namespace that the device may only read. */
  warnedOfChangesAt: number | undefined;
  /** Wakes the device's latest poll. */
  poll: { notify(): void } | undefined;
  readonly #log: SiteLog;
  readonly #namespaces: readonly string[] | undefined;
  #restores: readonly number[] = [];
  #newNamespaces = 0;

  /** `namespaces` is the option of a configured peer. Without it, the grants are stored. */
  constructor(log: SiteLog, site: string, namespaces?: readonly string[]) {
    this.site = site;
    this.#log = log;
    this.#namespaces = namespaces;
  }

  get grants(): readonly Grant[] {
    if (this.#namespaces !== undefined) return [{ may: 'write', namespaces: this.#namespaces }];
    return readMetadata<StoredGrants>(this.#log, this.grantsKey).value?.grants ?? [];
  }

  get grantsKey(): string {
    return `device ${this.site}`;
  }

  get grantedAt(): number {
    return metadataRevision(this.#log, this.grantsKey);
  }

  /** The hub writes this key when it refuses a change of a device of release 0.8. */
  get rescanKey(): string {
    return `rescan ${this.site}`;
  }

  get rescanAt(): number {
    return Math.max(this.grantedAt, metadataRevision(this.#log, this.rescanKey));
  }

  /** True if an earlier grant has covered the namespace, whatever the present ones do. */
  wasGranted(namespace: string): boolean {
    const { former = [] } = readMetadata<StoredGrants>(this.#log, this.grantsKey).value ?? {};
    return isGranted([{ may: 'read', namespaces: former }], 'read', namespace);
  }

  mayWrite(namespace: string): boolean {
    return isGranted(this.grants, 'write', namespace);
  }

  countRestore(nowMs: number): void {
    const recent = this.#restores.filter((ms) => nowMs - ms < RESTORES_MS);
    if (recent.length >= MAX_RESTORES) {
      throw this.refusal(
        `has reported ${MAX_RESTORES} restores within an hour, and must wait. ` +
          'Two devices may have this name',
      );
    }
    this.#restores = [...recent, nowMs];
  }

  countNewNamespace(): void {
    if (this.#newNamespaces++ < MAX_NEW_NAMESPACES) return;
    throw this.refusal(
      `has opened ${MAX_NEW_NAMESPACES} namespaces since its hub started, and may open no more`,
    );
  }

  refusal(text: string): CoxswainError {
    return new CoxswainError('ERR_PEER_REFUSED', `the device ${this.site} ${text}`);
  }
}
