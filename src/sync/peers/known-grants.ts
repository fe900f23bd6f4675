// What a device has heard of its grants. It is stored in the key `access` of `.sync`, so it holds
// offline and on every member, and the machine refuses the writes that no hub would take.
import type { Logger } from '../../contracts/index.ts';
import type { KvCommand } from '../../kv/index.ts';
import { ACCESS_KEY } from '../../kv/internal.ts';
import { metadataRevision, metadataWrite, readMetadata } from '../common/metadata-keys.ts';
import {
  MAX_FORMER,
  METADATA_NAMESPACE,
  type SiteHeader,
  type SyncMetadata,
} from '../protocol/index.ts';
import type { PeerSession } from './peer-session.ts';
import { storedConfirmed } from './stored-status.ts';

/** `unknown`: the hub has not been asked yet. `never`: it has not granted the namespace so far. */
type HeardRight = 'write' | 'read' | 'none' | 'never' | 'unknown';
type Rights = ReadonlyMap<string, HeardRight>;

interface StoredAccess {
  /** The namespaces in which the machine refuses writes. */
  readonly denied: readonly string[];
  readonly hubs: readonly (readonly [hub: string, rights: readonly [string, HeardRight][]])[];
}

interface AccessStore {
  readonly metadata: SyncMetadata;
  readonly logger: Logger;
  propose(command: KvCommand): Promise<unknown>;
  refresh(): Promise<void>;
}

interface ConfiguredPeer {
  readonly site: string;
  readonly unsharedNamespaces?: readonly string[] | undefined;
}

const NO_ACCESS: StoredAccess = { denied: [], hubs: [] };

export class KnownGrants {
  readonly #site: AccessStore;
  readonly #peers: () => Iterable<ConfiguredPeer>;
  /** The latest header of each peer, until what it says is stored. */
  readonly #news = new Map<string, SiteHeader>();
  /** What each peer has said last, and the revision of the record that agreed with it. */
  readonly #agreed = new Map<string, string>();
  readonly #denied = new WeakMap<SiteHeader, { revision: number; denied: readonly string[] }>();
  #stored = { revision: 0, access: NO_ACCESS };
  #storing: Promise<void> | undefined;

  constructor(site: AccessStore, peers: () => Iterable<ConfiguredPeer>) {
    this.#site = site;
    this.#peers = peers;
  }

  get revision(): number {
    return metadataRevision(this.#site.metadata.log, ACCESS_KEY);
  }

  get denied(): readonly string[] {
    return this.#access.denied;
  }

  /** The namespaces that this device no longer replicates with that hub. */
  formerAt(hub: string): readonly string[] {
    const { namespaces } = this.#site.metadata;
    return [...(this.#rightsAt(hub)?.keys() ?? [])].filter((each) => !namespaces.includes(each));
  }

  /** The namespaces, present and former, in which that hub takes no change from this device. */
  deniedAt({ header, site, unshared }: PeerSession): readonly string[] {
    const { revision } = this;
    const last = header && this.#denied.get(header);
    if (last?.revision === revision) return last.denied;
    const rights = [...(this.#rightsAfter(site, unshared, header) ?? [])];
    const denied = rights.flatMap(([namespace, right]) => (isDenied(right) ? namespace : []));
    if (header) this.#denied.set(header, { revision, denied });
    return denied;
  }

  /** True if that hub does not let this device read a namespace that the device replicates. */
  lacksAnyAt({ header, site, unshared }: PeerSession): boolean {
    const rights = header ? undefined : this.#rightsAt(site);
    const isLacking = (namespace: string) =>
      header
        ? header.readOnly !== undefined && !header.namespaces.includes(namespace)
        : rights?.get(namespace) === 'none' || rights?.get(namespace) === 'never';
    return this.#site.metadata.namespaces.some(
      (each) => isLacking(each) && !unshared.includes(each),
    );
  }

  /** Call it with each header. After a failure, the next one tries again. */
  hear({ header, site }: PeerSession): void {
    if (header === undefined || (header.readOnly === undefined && !this.#rightsAt(site))) return;
    const { formerDenied, namespaces, readOnly } = header;
    const said = JSON.stringify([this.revision, namespaces, readOnly, formerDenied]);
    if (this.#agreed.get(site) === said) return;
    this.#agreed.set(site, said);
    this.#news.set(site, header);
    this.follow();
  }

  /** Call it when the peers have changed. */
  follow(): void {
    this.store().catch((err: unknown) => {
      this.#agreed.clear();
      this.#site.logger.debug({ err }, 'the grants of this device were not stored');
    });
  }

  /** Brings the record up to date with the headers, the peers and the replicated namespaces. */
  async store(): Promise<void> {
    while (this.#storing !== undefined) await this.#storing;
    const next = this.#next();
    this.#news.clear();
    if (JSON.stringify(next) === JSON.stringify(this.#access)) return;
    const conditions = [
      { namespace: METADATA_NAMESPACE, key: ACCESS_KEY, revision: this.revision },
    ];
    const writes = [metadataWrite(ACCESS_KEY, next)];
    const written = this.#site
      .propose({ type: 'write', by: 'sync', writes, conditions })
      .then(() => this.#site.refresh());
    const ended = () => (this.#storing = undefined);
    this.#storing = written.then(ended, ended);
    await written;
  }

  get #access(): StoredAccess {
    const { revision } = this;
    if (revision !== this.#stored.revision) {
      const { log } = this.#site.metadata;
      const { denied, hubs } = readMetadata<StoredAccess>(log, ACCESS_KEY).value ?? NO_ACCESS;
      this.#stored = { revision, access: { denied, hubs } };
    }
    return this.#stored.access;
  }

  /** Undefined if that site is not known to be a hub. */
  #rightsAt(hub: string): Rights | undefined {
    const stored = this.#access.hubs.find(([name]) => name === hub);
    if (stored !== undefined) return new Map(stored[1]);
    // Release 0.8 has stored only which namespaces it has shared.
    const { metadata } = this.#site;
    if (metadata.recordOf(hub).record?.readOnly === undefined) return undefined;
    return new Map(Array.from(storedConfirmed(metadata, hub).keys(), (each) => [each, 'unknown']));
  }

  #rightsAfter(hub: string, unshared: readonly string[], header?: SiteHeader): Rights | undefined {
    const before = this.#rightsAt(hub);
    if ((header ? header.readOnly : before) === undefined) return undefined;
    const { metadata } = this.#site;
    const rights = new Map(before);
    const asked = this.formerAt(hub).slice(0, MAX_FORMER);
    for (const namespace of this.formerAt(hub)) {
      if (rights.get(namespace) === 'never') rights.delete(namespace);
      else if (header?.formerDenied !== undefined && asked.includes(namespace))
        rights.set(namespace, header.formerDenied.includes(namespace) ? 'none' : 'write');
    }
    for (const namespace of metadata.namespaces) {
      const last = rights.get(namespace) ?? 'unknown';
      const wasShared = () =>
        last === 'unknown' ? storedConfirmed(metadata, hub).has(namespace) : last !== 'never';
      if (header === undefined) rights.set(namespace, last);
      else if (!header.namespaces.includes(namespace))
        rights.set(namespace, wasShared() ? 'none' : 'never');
      else rights.set(namespace, header.readOnly?.includes(namespace) ? 'read' : 'write');
    }
    for (const namespace of unshared) rights.delete(namespace);
    return rights;
  }

  /** A namespace stays writable if any hub takes its writes, or if only other peers share it. */
  #next(): StoredAccess {
    const peers = Array.from(this.#peers(), ({ site, unsharedNamespaces: unshared = [] }) => {
      return { site, unshared, rights: this.#rightsAfter(site, unshared, this.#news.get(site)) };
    });
    const hubs = peers.flatMap(({ rights, site }) =>
      rights ? [[site, [...rights]] as const] : [],
    );
    const all = new Set(hubs.flatMap(([, rights]) => rights.map(([namespace]) => namespace)));
    const denied = [...all].filter((namespace) => {
      const said = peers.flatMap(({ rights }) => rights?.get(namespace) ?? []);
      const isPeerShared = peers.some((each) => !each.rights && !each.unshared.includes(namespace));
      return said.every(isDenied) && (said.includes('read') || !isPeerShared);
    });
    return { denied, hubs };
  }
}

function isDenied(right: HeardRight): boolean {
  return right !== 'write' && right !== 'unknown';
}
