// Counts the open conflicts and the evicted losers in a member's local machine, and logs what is
// new. It tails the log, so each record is decoded once, and a count only pays for the changes
// since the previous one.
import { ownerOfRecords } from '../../lib/grants.ts';
import { type SiteLog, siteNameOf, type Version } from '../../versions/index.ts';
import { METADATA_NAMESPACE } from '../protocol/index.ts';
import { decodeEvictions, keyOfEvictions } from './conflict-evictor.ts';
import type { ConflictLog } from './conflict-log.ts';
import { conflictRecords, conflictsOf, isOpenOutcome } from './stored-conflict.ts';

/** A hub follows this many revisions, because a scan has to look at all of its namespaces. */
const FEW_REVISIONS = 32;

export class ConflictCounter {
  readonly namespacesOfRecords: ReadonlySet<string>;
  readonly #log: SiteLog;
  readonly #namespaces: readonly string[];
  readonly #allNamespaces: (() => Iterable<string>) | undefined;
  readonly #codec = conflictRecords();
  /** The other site of each open conflict, by the name of its record. */
  readonly #open = new Map<string, string>();
  readonly #counts = new Map<string, number>();
  /** The number of evicted losers that has been logged, by namespace. */
  readonly #logged = new Map<string, number>();
  #output: ConflictLog | undefined;
  #revision = -1;
  #hasRecords = false;

  /**
   * `namespaces` are the namespaces of the keys, not those of the conflict records. A hub may
   * replicate any namespace, so it also passes `allNamespaces`, which lists those that have keys.
   */
  constructor(log: SiteLog, namespaces: readonly string[], allNamespaces?: () => Iterable<string>) {
    this.#allNamespaces = allNamespaces;
    this.#log = log;
    this.#namespaces = namespaces;
    this.namespacesOfRecords = new Set(namespaces.map(conflictsOf));
  }

  /** Logs the conflicts that are open now. From then on, `report` logs what is new. */
  logTo(output: ConflictLog): void {
    this.#output = undefined;
    this.report();
    this.#output = output;
    if (this.#open.size > 0) output.openAtStart(this.#open.size);
  }

  report(): void {
    this.#catchUp();
    for (const namespace of this.#evicting()) {
      const total = [...this.#evictedIn(namespace).values()].reduce((sum, each) => sum + each, 0);
      const count = total - (this.#logged.get(namespace) ?? 0);
      this.#logged.set(namespace, total);
      if (count > 0) this.#output?.evicted(namespace, count, total);
    }
  }

  /** The number of open conflicts, by the site that wrote the other version. */
  counts(): ReadonlyMap<string, number> {
    this.#catchUp();
    return new Map([...this.#counts].filter(([, count]) => count > 0));
  }

  /** The number of evicted records with a loser, by the site that wrote the other version. */
  evicted(): ReadonlyMap<string, number> {
    const sums = new Map<string, number>();
    for (const [site, count] of this.#evicting().flatMap((each) => [...this.#evictedIn(each)])) {
      sums.set(site, (sums.get(site) ?? 0) + count);
    }
    return sums;
  }

  /** The namespaces that may have evicted records. */
  #evicting(): readonly string[] {
    if (this.#allNamespaces === undefined) return this.#namespaces;
    const prefix = keyOfEvictions('');
    const namespaces: string[] = [];
    for (const { key } of this.#log.behind(METADATA_NAMESPACE, prefix)) {
      if (!key.startsWith(prefix)) break;
      namespaces.push(key.slice(prefix.length));
    }
    return namespaces;
  }

  #isCounted(namespace: string): boolean {
    if (this.#allNamespaces === undefined) return this.namespacesOfRecords.has(namespace);
    return ownerOfRecords(namespace) !== undefined;
  }

  #evictedIn(namespace: string): ReadonlyMap<string, number> {
    return decodeEvictions(
      this.#log.latest(METADATA_NAMESPACE, keyOfEvictions(namespace))?.content,
    );
  }

  /** Without records, a scan is free, whereas following would read every write. */
  #catchUp(): void {
    const { floor, revision } = this.#log;
    const since = this.#revision;
    if (since === revision) return;
    // A logger may ask for the counts again.
    this.#revision = revision;
    const isFew = this.#allNamespaces !== undefined && revision - since <= FEW_REVISIONS;
    if (!(this.#hasRecords || isFew) || since < floor || since > revision) this.#scan(since);
    else this.#follow(since);
  }

  #scan(since: number): void {
    this.#open.clear();
    this.#counts.clear();
    for (const namespace of this.#allNamespaces?.() ?? this.namespacesOfRecords) {
      if (!this.#isCounted(namespace)) continue;
      for (const version of this.#log.behind(namespace, '')) {
        this.#update(version, version.revision > since);
      }
    }
  }

  #follow(since: number): void {
    for (let next = this.#log.after(since); next; next = this.#log.after(next.revision)) {
      for (const each of next.versions) {
        if (this.#isCounted(each.namespace)) this.#update(each, true);
      }
    }
  }

  #update(version: Version, isNew: boolean): void {
    this.#hasRecords = true;
    const name = `${version.namespace}/${version.key}`;
    const before = this.#open.get(name);
    const site = this.#siteIfOpen(version, isNew);
    if (before !== undefined) this.#counts.set(before, (this.#counts.get(before) ?? 0) - 1);
    if (site === undefined) return void this.#open.delete(name);
    this.#open.set(name, site);
    this.#counts.set(site, (this.#counts.get(site) ?? 0) + 1);
  }

  #siteIfOpen({ content }: Version, isNew: boolean): string | undefined {
    if (content === undefined) return undefined;
    try {
      const record = this.#codec.decode(content);
      if (isNew) this.#output?.recorded(record);
      const { conflict, outcome } = record;
      return isOpenOutcome(outcome) ? siteNameOf(conflict.source.stamp.dot.site) : undefined;
    } catch {
      // As in `ConflictStore`, a record that cannot be decoded counts as open.
      return 'unknown';
    }
  }
}
