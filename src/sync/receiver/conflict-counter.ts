// Counts the open conflicts in a member's local machine. It tails the log, so each record is
// decoded once, and a count only pays for the changes since the previous one.
import { type SiteLog, siteNameOf, type Version } from '../../versions/index.ts';
import { conflictRecords, conflictsOf, isOpenOutcome } from './stored-conflict.ts';

export class ConflictCounter {
  readonly #log: SiteLog;
  readonly #namespaces: ReadonlySet<string>;
  readonly #codec = conflictRecords();
  /** The other site of each open conflict, by the name of its record. */
  readonly #open = new Map<string, string>();
  readonly #counts = new Map<string, number>();
  #revision = -1;

  /** `namespaces` are the namespaces of the keys, not those of the conflict records. */
  constructor(log: SiteLog, namespaces: readonly string[]) {
    this.#log = log;
    this.#namespaces = new Set(namespaces.map(conflictsOf));
  }

  /** The number of open conflicts, by the site that wrote the other version. */
  counts(): ReadonlyMap<string, number> {
    const log = this.#log;
    if (this.#revision < log.floor || this.#revision > log.revision) this.#scan();
    else this.#follow();
    this.#revision = log.revision;
    return new Map([...this.#counts].filter(([, count]) => count > 0));
  }

  #scan(): void {
    this.#open.clear();
    this.#counts.clear();
    for (const namespace of this.#namespaces) {
      for (const version of this.#log.behind(namespace, '')) this.#update(version);
    }
  }

  #follow(): void {
    for (let next = this.#log.after(this.#revision); next; next = this.#log.after(next.revision)) {
      for (const each of next.versions)
        if (this.#namespaces.has(each.namespace)) this.#update(each);
    }
  }

  #update(version: Version): void {
    const name = `${version.namespace}/${version.key}`;
    const before = this.#open.get(name);
    const site = this.#siteIfOpen(version);
    if (before !== undefined) this.#counts.set(before, (this.#counts.get(before) ?? 0) - 1);
    if (site === undefined) return void this.#open.delete(name);
    this.#open.set(name, site);
    this.#counts.set(site, (this.#counts.get(site) ?? 0) + 1);
  }

  #siteIfOpen({ content }: Version): string | undefined {
    if (content === undefined) return undefined;
    try {
      const { conflict, outcome } = this.#codec.decode(content);
      return isOpenOutcome(outcome) ? siteNameOf(conflict.source.stamp.dot.site) : undefined;
    } catch {
      // As in `ConflictStore`, a record that cannot be decoded counts as open.
      return 'unknown';
    }
  }
}
