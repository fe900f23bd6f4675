// Records every user write, and checks at the end of a run that none was lost: it must be the value
// of its key, have been seen by a later writer, or appear in a conflict record.

import { MsgpackReader } from '../../src/encoding/msgpack/index.ts';
import type { KvCommand } from '../../src/kv/index.ts';
import { decodeUtf8 } from '../../src/lib/encodings.ts';
import {
  covers,
  type Dot,
  dotText,
  type SiteLog,
  type Vector,
  type Version,
} from '../../src/versions/index.ts';
import { NAMESPACE } from './plan.ts';

/** The view of a site that the ledger needs. */
export interface JudgedSite {
  readonly name: string;
  latest(key: string): Version | undefined;
  /** The site's version vector. */
  knownWrites(): Vector;
}

interface UserWrite {
  readonly id: string;
  readonly site: string;
  readonly key: string;
  readonly dot: Dot;
  readonly isDeletion: boolean;
}

export class Ledger {
  readonly #writes: UserWrite[] = [];
  /** Writes that a later writer, or a merge, has seen. */
  readonly #seen = new Set<string>();
  readonly #inConflicts = new Set<string>();
  /** Writes that only existed in a state that a restore discarded. */
  readonly #discarded = new Set<string>();
  /** Writes that have reached another site. */
  readonly #replicated = new Set<string>();
  readonly faults: string[] = [];
  #texts = 0;

  get conflicts(): number {
    return this.#inConflicts.size;
  }

  get writes(): number {
    return this.#writes.length;
  }

  nextText(site: string): string {
    return `${site}${++this.#texts}`;
  }

  fault(what: string): void {
    this.faults.push(what);
  }

  wrote(site: JudgedSite, before: Version | undefined, after: Version | undefined): void {
    if (after === undefined) throw new Error('a key is missing just after it was written');
    const { deleted, key, stamp } = after;
    for (const id of idsOf(before)) this.#seen.add(id);
    if (before === undefined) this.#sawForgotten(site, key);
    for (const id of idsOf(after)) {
      this.#writes.push({ id, site: site.name, key, dot: stamp.dot, isDeletion: deleted });
    }
  }

  /** Both sides of a conflict stay in its record. */
  applied(command: KvCommand, log: SiteLog): void {
    if (command.type !== 'write') return;
    for (const { key, namespace } of command.writes) {
      if (namespace !== `${NAMESPACE}.conflicts`) continue;
      const content = log.latest(namespace, key)?.content;
      if (content === undefined) continue;
      const { conflict } = new MsgpackReader().read(content) as {
        readonly conflict: Record<'source' | 'target', Version>;
      };
      for (const side of [conflict.source, conflict.target]) {
        for (const id of idsOf(side)) this.#inConflicts.add(id);
      }
    }
    for (const { received } of command.writes) {
      for (const id of idsOf(received?.version)) this.#replicated.add(id);
    }
  }

  /** Two deletions do not conflict: either one covers both. */
  applying(command: KvCommand, latest: (key: string) => Version | undefined): void {
    if (command.type !== 'write') return;
    for (const { key, namespace, received } of command.writes) {
      if (namespace !== NAMESPACE || received?.version.deleted !== true) continue;
      const local = latest(key);
      if (local?.deleted !== true) continue;
      for (const version of [local, received.version]) {
        for (const id of idsOf(version)) this.#seen.add(id);
      }
    }
  }

  /** Records the writes that a restore removed from a log. */
  restored(lost: readonly KvCommand[]): void {
    for (const command of lost) {
      if (command.type !== 'write') continue;
      for (const { content, namespace } of command.writes) {
        if (namespace !== NAMESPACE || content === undefined) continue;
        const text = idOf(decodeUtf8(content));
        if (!this.#replicated.has(text)) this.#discarded.add(text);
      }
    }
  }

  /** Returns the first violation, if there is one. */
  judge(sites: readonly JudgedSite[], isRestored: boolean): string | undefined {
    const [fault] = this.faults;
    if (fault !== undefined) return fault;
    const keys = [...new Set(this.#writes.map(({ key }) => key))].sort();
    const ends = sites.map((site) => keys.map((key) => endOf(site, key)).join(' | '));
    if (new Set(ends).size > 1) return `the sites differ:\n${ends.join('\n')}`;
    for (const write of this.#writes) {
      const { id, isDeletion, key } = write;
      // A deletion that a restore discarded has no value by which it could be traced.
      if (isDeletion && isRestored) continue;
      const finals = sites.map((site) => site.latest(key));
      if (this.#seen.has(id) || this.#inConflicts.has(id)) continue;
      if (finals.some((version) => idsOf(version).includes(id))) continue;
      if (this.#discarded.has(id)) continue;
      if (isDeletion && finals.every((version) => version === undefined || version.deleted))
        continue;
      return `lost: ${write.site} wrote ${id} to ${key}, which is ${endOf(sites[0], key)}`;
    }
    return undefined;
  }

  /** A site that has purged a tombstone knew the deletion, so a new write there has seen it. */
  #sawForgotten(site: JudgedSite, key: string): void {
    const known = site.knownWrites();
    for (const write of this.#writes) {
      if (write.isDeletion && write.key === key && covers(known, write.dot))
        this.#seen.add(write.id);
    }
  }
}

function endOf(site: JudgedSite | undefined, key: string): string {
  const version = site?.latest(key);
  if (version === undefined || version.deleted) return `${key}: -`;
  return `${key}: ${idsOf(version).join()} ${dotText(version.stamp.dot)}`;
}

/** The ids of the writes in a version. A merge has several. */
function idsOf(version: Version | undefined): readonly string[] {
  if (version === undefined) return [];
  const { content, deleted, stamp } = version;
  if (deleted || content === undefined) return [`deletion ${dotText(stamp.dot)}`];
  const value: unknown = JSON.parse(decodeUtf8(content));
  return [value].flat().map((text) => idOf(JSON.stringify(text)));
}

/** Strips the padding and nesting of an extreme value. */
function idOf(json: string): string {
  return json.length < 100 ? json : (/"[a-z]{2}\d[^".]*/.exec(json)?.[0] ?? json);
}
