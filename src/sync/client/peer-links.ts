// The peers of an engine, and their links once it runs: the configured peers, and the devices that
// are stored in the site's log.
import { invalidArgument } from '../../lib/error-helpers.ts';
import { isRevoked, metadataRevision, sitesWithMetadata } from '../common/metadata-keys.ts';
import { DeviceSession } from '../peers/device-session.ts';
import type { SyncPeer } from '../site/engine-options.ts';
import { PeerLink, type PeerLinkParts } from './peer-link.ts';

const MAX_LISTED = 20;
const REVOKED =
  'a peer has the name of a revoked device, and is not served. Remove it from the peers, or add ' +
  'it as a device again';

export class PeerLinks {
  /** The peers from the options and from `addPeer`. */
  readonly configured: Map<string, SyncPeer> = new Map();
  readonly all: Map<string, PeerLink> = new Map();
  /** The links to peers with addresses. A hub has few of those, however many devices it has. */
  readonly outgoing: Set<PeerLink> = new Set();
  readonly #devices = new Set<string>();
  readonly #onRemoved: (site: string) => void;
  #parts: PeerLinkParts | undefined;
  #isLeading = false;

  constructor(onRemoved: (site: string) => void) {
    this.#onRemoved = onRemoved;
  }

  get isLeading(): boolean {
    return this.#isLeading;
  }

  /** See `SiteHeader.isLeaf`. */
  get isLeaf(): boolean {
    const [only] = this.outgoing;
    return this.all.size === 1 && only?.pushes === true;
  }

  get withoutDevices(): readonly PeerLink[] {
    const links = [...this.configured.keys()].flatMap((site) => this.all.get(site) ?? []);
    return links.filter(({ peer }) => peer.device === undefined);
  }

  get hasDevices(): boolean {
    return this.withoutDevices.length < this.all.size;
  }

  open(parts: PeerLinkParts): void {
    this.#parts = parts;
    for (const peer of this.configured.values()) this.#link(peer);
    this.followDevices();
  }

  close(): void {
    this.#parts = undefined;
    for (const link of this.all.values()) link.close();
  }

  /** Drops the links silently, because the engine could not start. */
  discard(): void {
    this.#parts = undefined;
    for (const link of this.all.values()) link.discard();
    for (const each of [this.all, this.outgoing, this.#devices]) each.clear();
  }

  lead(isLeading: boolean): void {
    this.#isLeading = isLeading;
    for (const link of this.all.values()) {
      if (isLeading) link.start();
      else link.stop();
    }
  }

  has(site: string): boolean {
    return this.find(site) !== undefined || this.configured.has(site);
  }

  /** Throws ERR_INVALID_OPTION if there is no such peer or device. */
  check(call: string, site: string): void {
    if (this.has(site)) return;
    const names = [...this.configured.keys(), ...this.#devices];
    const listed = names.slice(0, MAX_LISTED).join(', ');
    const more = names.length > MAX_LISTED ? `, and ${names.length - MAX_LISTED} more` : '';
    throw invalidArgument(`${call}: there is no peer '${site}'; the peers are: ${listed}${more}`);
  }

  /** Also sees a device that was added or removed in this very turn. */
  find(site: string): PeerLink | undefined {
    const log = this.#parts?.site.log;
    if (log !== undefined) this.#follow(site, metadataRevision(log, `device ${site}`) > 0);
    return this.all.get(site);
  }

  recordRequest(site: string): void {
    const link = this.all.get(site);
    link?.recordRequest();
    if (link !== undefined) this.#parts?.onChange(link);
  }

  add(peer: SyncPeer): void {
    this.configured.set(peer.site, peer);
    this.#link(peer);
  }

  remove(site: string): void {
    this.check('removePeer', site);
    if (this.#devices.has(site))
      throw invalidArgument(`removePeer: '${site}' is a device; revoke it with devices.remove`);
    this.#unlink(site);
  }

  followDevices(): void {
    if (this.#parts === undefined) return;
    const stored = new Set(sitesWithMetadata(this.#parts.site.log, 'device'));
    for (const site of [...this.#devices, ...stored]) this.#follow(site, stored.has(site));
  }

  /** A stored device takes the place of a configured peer of that name, never the reverse. */
  #follow(site: string, isStored: boolean): void {
    if (isStored === this.#devices.has(site)) return;
    if (isStored) this.#devices.add(site);
    else this.#devices.delete(site);
    if (this.all.has(site)) this.#unlink(site);
    if (isStored) this.#link({ site });
  }

  #link(peer: SyncPeer): void {
    const parts = this.#parts;
    if (parts === undefined) return;
    const { namespaces, site } = peer;
    if (!this.#devices.has(site) && isRevoked(parts.site.log, site)) {
      this.configured.delete(site);
      parts.site.logger.warn({ peer: site }, REVOKED);
      return;
    }
    const isDevice = namespaces !== undefined || this.#devices.has(site);
    const link = new PeerLink(
      peer,
      parts,
      isDevice ? new DeviceSession(parts.site.log, site, namespaces) : undefined,
    );
    this.all.set(site, link);
    if (link.hasAddress) this.outgoing.add(link);
    if (this.#isLeading) link.start();
  }

  #unlink(site: string): void {
    const link = this.all.get(site);
    link?.close();
    if (link !== undefined) this.outgoing.delete(link);
    this.all.delete(site);
    this.configured.delete(site);
    this.#onRemoved(site);
  }
}
