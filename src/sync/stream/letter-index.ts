// Keeps the dead letters of a site at hand. Every exchange with a peer needs to know something of
// them, so reading them all each time would let one broken peer slow down the others. The index
// follows the log, and reads all letters again only when that is less work.
import { joinBytes } from '../../lib/bytes.ts';
import type { SiteId, SiteLog, Vector, Version } from '../../versions/index.ts';
import {
  type DeadLetter,
  decodeHead,
  decodeLetter,
  FIRST_LETTER_KEY,
  isLetterKey,
  keyOfPart,
  type LetterHead,
} from './dead-letter.ts';
import { METADATA_NAMESPACE } from './peer-record.ts';

interface Entry extends LetterHead {
  /** Of the stored content. */
  readonly checksum: string;
}

export class LetterIndex {
  readonly #log: SiteLog;
  #entries = new Map<string, Entry>();
  /** By the name of their key. */
  readonly #byKey = new Map<string, readonly Entry[]>();
  /** By the peer that has sent them. */
  readonly #counts = new Map<string, number>();
  /** See `lowest`. Undefined if it has to be computed again. */
  #lowest: Record<SiteId, number> | undefined = {};
  /** `#lowest` has been the same since this revision. */
  #lowestSince = 0;
  /** Roughly the number of keys that reading all letters would visit, deleted ones included. */
  #keys = 0;
  #additions = 0;
  #revision = -1;
  #mark: number | undefined;

  constructor(log: SiteLog) {
    this.#log = log;
  }

  get size(): number {
    this.#follow();
    return this.#entries.size;
  }

  /** A number that grows whenever a letter is added. */
  get additions(): number {
    this.#follow();
    return this.#additions;
  }

  countFrom(peer: string): number {
    this.#follow();
    return this.#counts.get(peer) ?? 0;
  }

  /** The letters with a version of this key. */
  about(name: Pick<LetterHead, 'key' | 'namespace'>): readonly LetterHead[] {
    this.#follow();
    return this.#byKey.get(nameOf(name)) ?? [];
  }

  /** In the order of their ids. */
  all(): readonly LetterHead[] {
    this.#follow();
    return [...this.#entries.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** The whole letter. Undefined if there is none with this id. */
  read(id: string): DeadLetter | undefined {
    this.#follow();
    const { parts } = this.#entries.get(id) ?? {};
    const contentOf = (key: string) => this.#log.latest(METADATA_NAMESPACE, key)?.content;
    const stored = this.#entries.has(id) ? contentOf(id) : undefined;
    if (stored === undefined || parts === undefined) return stored && decodeLetter(id, stored);
    const all = Array.from({ length: parts.count }, (_, at) => contentOf(keyOfPart(parts.id, at)));
    return decodeLetter(id, all.every((part) => part !== undefined) ? joinBytes(all) : stored);
  }

  /** For each site, its first write that a letter stands for. With `revision`, as it was then. */
  lowest(revision: number = this.#log.revision): Vector {
    this.#follow();
    if (revision < this.#lowestSince) return lowestOf(this.#lettersAt(revision));
    this.#lowest ??= lowestOf(this.#entries.values());
    return this.#lowest;
  }

  #follow(): void {
    const log = this.#log;
    const lag = log.revision - this.#revision;
    const isSameLog = this.#revision >= log.floor && log.markAt(this.#revision) === this.#mark;
    if (isSameLog && lag === 0) return;
    if (isSameLog && lag > 0 && lag <= this.#keys) this.#readChanges();
    else this.#readAll();
    this.#revision = log.revision;
    this.#mark = log.markAt(log.revision);
  }

  #readChanges(): void {
    const log = this.#log;
    for (let next = log.after(this.#revision); next; next = log.after(next.revision)) {
      for (const version of next.versions) {
        if (version.namespace !== METADATA_NAMESPACE || !isLetterKey(version.key)) continue;
        if (version.version === 1) this.#keys++;
        this.#remove(version);
        this.#add(version, undefined);
      }
    }
  }

  #readAll(): void {
    const before = this.#entries;
    if (before.size > 0) this.#entries = new Map();
    this.#byKey.clear();
    this.#counts.clear();
    this.#lowest = {};
    this.#keys = 0;
    let since = 0;
    for (const version of this.#stored()) {
      this.#keys++;
      this.#add(version, before.get(version.key));
      since = Math.max(since, version.revision);
    }
    this.#lowestSince = since;
  }

  #add(version: Version, known: Entry | undefined): void {
    const entry = entryOf(version, known);
    if (entry === undefined) return;
    if (entry !== known) this.#additions++;
    const name = nameOf(entry);
    this.#entries.set(entry.id, entry);
    this.#byKey.set(name, [...(this.#byKey.get(name) ?? []), entry]);
    this.#counts.set(entry.from, (this.#counts.get(entry.from) ?? 0) + 1);
    if (this.#lowest === undefined || lower(this.#lowest, entry.ctx)) {
      this.#lowestSince = version.revision;
    }
  }

  #remove({ key: id, revision }: Version): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    const name = nameOf(entry);
    const others = this.#byKey.get(name)?.filter((each) => each !== entry) ?? [];
    if (others.length === 0) this.#byKey.delete(name);
    else this.#byKey.set(name, others);
    this.#entries.delete(id);
    this.#counts.set(entry.from, (this.#counts.get(entry.from) ?? 0) - 1);
    const lowest = this.#lowest;
    if (lowest && Object.entries(entry.ctx).every(([site, at]) => lowest[site] !== at)) return;
    this.#lowest = undefined;
    this.#lowestSince = revision;
  }

  *#lettersAt(revision: number): Generator<LetterHead, void, undefined> {
    for (const latest of this.#stored()) {
      const { key } = latest;
      const then =
        latest.revision <= revision ? latest : this.#log.latest(METADATA_NAMESPACE, key, revision);
      const entry = then && entryOf(then, this.#entries.get(key));
      if (entry !== undefined) yield entry;
    }
  }

  *#stored(): Generator<Version, void, undefined> {
    for (const version of this.#log.behind(METADATA_NAMESPACE, FIRST_LETTER_KEY)) {
      if (!isLetterKey(version.key)) return;
      yield version;
    }
  }
}

/** Decodes the letter, unless it is the `known` one. Undefined for a deletion. */
function entryOf({ checksum, content, key }: Version, known: Entry | undefined): Entry | undefined {
  if (content === undefined) return undefined;
  return known?.checksum === checksum ? known : { ...decodeHead(key, content), checksum };
}

function nameOf({ key, namespace }: Pick<LetterHead, 'key' | 'namespace'>): string {
  return `${namespace}/${key}`;
}

function lowestOf(letters: Iterable<LetterHead>): Record<SiteId, number> {
  const lowest: Record<SiteId, number> = {};
  for (const { ctx } of letters) lower(lowest, ctx);
  return lowest;
}

/** Returns true if `lowest` has changed. */
function lower(lowest: Record<SiteId, number>, ctx: Vector): boolean {
  const lowered = Object.entries(ctx).filter(([site, at]) => at < (lowest[site] ?? Infinity));
  for (const [site, at] of lowered) lowest[site] = at;
  return lowered.length > 0;
}
