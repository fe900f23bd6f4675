// Takes the dead letters whose time has come, and those that this site may be able to write now.
import type { CoxswainError } from '../../../errors.ts';
import { versionFromJson } from '../../../versions/index.ts';
import type { LetterHead } from '../../stream/index.ts';
import type { BatchApplier } from './batch-applier.ts';
import { isAboutVersions } from './divide-batch.ts';
import type { OwnSite } from './own-site.ts';

const MAX_AT_ONCE = 500;
/** Each attempt costs an entry in the log, so a letter that was refused waits for a while. */
const RETRY_MS = 60_000;

/** Letters that can share a command, by the names of their keys. */
type Group = Map<string, LetterHead>;

export class DueLetters {
  readonly #site: OwnSite;
  readonly #taker: BatchApplier;
  readonly #onError: (error: unknown) => void;
  /** When letters that were refused are tried again, by the time of day. */
  #retries = new Map<string, number>();
  /** No letter is due before this time, unless the letters or the machine's version change. */
  #idle = { untilMs: 0, additions: -1, version: 0 };

  constructor(site: OwnSite, taker: BatchApplier, onError: (error: unknown) => void) {
    this.#site = site;
    this.#taker = taker;
    this.#onError = onError;
  }

  async take(): Promise<void> {
    const { books, clock, machine } = this.#site;
    const [{ additions }, version] = [books.letters, machine.versionInForce];
    const idle = this.#idle;
    if (version !== idle.version) this.#retries.clear();
    else if (additions === idle.additions && clock.wallMs() < idle.untilMs) return;
    const { due, untilMs } = this.#find();
    this.#idle = { untilMs: due.length > 0 ? 0 : untilMs, additions, version };
    for (const [from, groups] of groupsOf(due)) {
      for (const group of groups) await this.#take(from, [...group.values()]);
    }
  }

  /** Returns the letters that are due, and when the next one is. */
  #find(): { readonly due: readonly LetterHead[]; readonly untilMs: number } {
    const { books, clock, planners } = this.#site;
    const nowMs = clock.wallMs();
    const due: LetterHead[] = [];
    const retries = new Map<string, number>();
    let untilMs = Number.POSITIVE_INFINITY;
    for (const letter of books.letters.all()) {
      const retryMs = this.#retries.get(letter.id);
      if (retryMs !== undefined) retries.set(letter.id, retryMs);
      const dueMs = retryMs ?? letter.dueMs ?? (letter.reason === 'refused' ? 0 : undefined);
      // It waits until its namespace is replicated again.
      if (dueMs === undefined || !planners.has(letter.namespace ?? '')) continue;
      if (dueMs <= nowMs) due.push(letter);
      else untilMs = Math.min(untilMs, dueMs);
    }
    this.#retries = retries;
    return { due, untilMs };
  }

  async #take(from: string, heads: readonly LetterHead[]): Promise<void> {
    const { books, clock } = this.#site;
    // A later version may have replaced a letter while earlier ones were written.
    const left = heads.flatMap(({ id }) => books.letters.read(id) ?? []);
    if (left.length === 0) return;
    try {
      const versions = left.map(({ version }) => versionFromJson(version));
      const ids = left.map(({ id }) => id);
      await this.#taker.takeLoose(from, versions, ids);
    } catch (error) {
      const { code } = error as Partial<CoxswainError>;
      const mayPass = code === 'ERR_CONDITION' || code === 'ERR_QUEUE_FULL';
      // After any other error, the rest would fail, too.
      if (!mayPass && !isAboutVersions(error)) throw error;
      if (heads.length > 1) {
        // They may be too long together, and one that cannot be taken must not keep others back.
        const half = heads.length >>> 1;
        await this.#take(from, heads.slice(0, half));
        return this.#take(from, heads.slice(half));
      }
      for (const { dueMs, id } of left) {
        const isFinal = dueMs === undefined && !mayPass;
        this.#retries.set(id, isFinal ? Number.POSITIVE_INFINITY : clock.wallMs() + RETRY_MS);
      }
      this.#onError(error);
    }
  }
}

/** The groups for each peer. */
function groupsOf(letters: readonly LetterHead[]): ReadonlyMap<string, readonly Group[]> {
  const byPeer = new Map<string, Group[]>();
  for (const letter of letters) {
    const name = `${letter.namespace}/${letter.key}`;
    const groups = byPeer.get(letter.from) ?? [];
    const group = groups.find((each) => each.size < MAX_AT_ONCE && !each.has(name));
    if (group === undefined) groups.push(new Map([[name, letter]]));
    else group.set(name, letter);
    byPeer.set(letter.from, groups);
  }
  return byPeer;
}
