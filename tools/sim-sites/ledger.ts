// Remembers every write of a user, and judges at the end of a run whether one was lost: it has to
// be the value of its key, or a later writer must have seen it, or a conflict record must show it.

import type { KvCommand } from '../../src/kv/index.ts';
import { decodeUtf8 } from '../../src/lib/encodings.ts';
import { MsgpackReader } from '../../src/msgpack/index.ts';
import {
  covers,
  type Dot,
  dotText,
  type SiteLog,
  type Vector,
  type Version,
} from '../../src/versions/index.ts';
import { NAMESPACE } from './plan.ts';

/** What the ledger has to know of a site. */
export interface JudgedSite {
  readonly name: string;
  latest(key: string): Version | undefined;
  /** All writes that the site knows. */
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
  /** What a later writer, or a merge, has taken into account. */
  readonly #seen = new Set<string>();
  readonly #inConflicts = new Set<string>();
  /** Writes that only existed in a state that was given up by a restore. */
  readonly #given = new Set<string>();
  /** What has reached another site. */
  readonly #spread = new Set<string>();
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
      for (const id of idsOf(received?.version)) this.#spread.add(id);
    }
  }

  /** Two deletions are no conflict: one stands for both. */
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

  /** These writes were in a log that was put back to an earlier state. */
  restored(lost: readonly KvCommand[]): void {
    for (const command of lost) {
      if (command.type !== 'write') continue;
      for (const { content, namespace } of command.writes) {
        if (namespace !== NAMESPACE || content === undefined) continue;
        const text = idOf(decodeUtf8(content));
        if (!this.#spread.has(text)) this.#given.add(text);
      }
    }
  }

  /** Returns what is wrong, if anything is. */
  judge(sites: readonly JudgedSite[], isRestored: boolean): string | undefined {
    const [fault] = this.faults;
    if (fault !== undefined) return fault;
    const keys = [...new Set(this.#writes.map(({ key }) => key))].sort();
    const ends = sites.map((site) => keys.map((key) => endOf(site, key)).join(' | '));
    if (new Set(ends).size > 1) return `the sites differ:\n${ends.join('\n')}`;
    for (const write of this.#writes) {
      const { id, isDeletion, key } = write;
      // A deletion that was given up leaves no text by which it could be followed.
      if (isDeletion && isRestored) continue;
      const finals = sites.map((site) => site.latest(key));
      if (this.#seen.has(id) || this.#inConflicts.has(id)) continue;
      if (finals.some((version) => idsOf(version).includes(id))) continue;
      if (this.#given.has(id)) continue;
      if (isDeletion && finals.every((version) => version === undefined || version.deleted))
        continue;
      return `lost: ${write.site} wrote ${id} to ${key}, which is ${endOf(sites[0], key)}`;
    }
    return undefined;
  }

  /** A site that has forgotten a deletion knew it, so a new write there takes it into account. */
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

/** The texts that are in a version. A merge has several. */
function idsOf(version: Version | undefined): readonly string[] {
  if (version === undefined) return [];
  const { content, deleted, stamp } = version;
  if (deleted || content === undefined) return [`deletion ${dotText(stamp.dot)}`];
  const value: unknown = JSON.parse(decodeUtf8(content));
  return [value].flat().map((text) => idOf(JSON.stringify(text)));
}

/** Leaves out what makes a value long or deep. */
function idOf(json: string): string {
  return json.length < 100 ? json : (/"[a-z]{2}\d[^".]*/.exec(json)?.[0] ?? json);
}
