// What the page has heard: the latest sample of each member, its last minutes, and what happened.
// All times in it are those of this browser, because the clocks of the members may differ.
import {
  type Happened,
  type Hello,
  type MemberSample,
  type Moment,
  momentOf,
  type Report,
  unpackMoment,
} from '../messages.ts';
import type { Heard } from './reports.ts';

/** A member that has sent nothing for so long is silent. Samples come twice a second. */
export const SILENT_MS = 1600;
/** The longest time that the page can show. */
export const LONGEST_MS = 900_000;
/** Moments in which nothing changed are kept once in so many milliseconds. */
const SPACING_MS = 900;
const MAX_EVENTS = 400;
/** The same event may seem to be so much earlier when it is sent again. */
const JITTER_MS = 100;

export interface Known {
  readonly sample: MemberSample | undefined;
  /** When the page last heard from it; -Infinity if never. */
  readonly heardMs: number;
  readonly moments: readonly Moment[];
}

interface Source {
  members: readonly string[];
  happened: readonly Happened[];
  /** Its clock minus ours. */
  aheadMs: number;
  /** Since when the page has tried to hear it without a pause. */
  sinceMs: number;
}

const NOTHING: Known = { sample: undefined, heardMs: -Infinity, moments: [] };

export class Model {
  readonly #known = new Map<string, Known>();
  readonly #sources = new Map<string, Source>();
  readonly #reports = new Map<string, { readonly report: Report; readonly heardMs: number }>();

  /** The members that the page should hear, and since when it has tried to. */
  expected(): ReadonlyMap<string, number> {
    return new Map(
      [...this.#sources.values()].flatMap(({ members, sinceMs }) => {
        return members.map((id) => [id, sinceMs] as const);
      }),
    );
  }

  get members(): readonly string[] {
    return [...this.#known.keys()].sort();
  }

  known(id: string): Known {
    return this.#known.get(id) ?? NOTHING;
  }

  /** Everything that happened, oldest first. */
  happened(): readonly Happened[] {
    const all = [...this.#sources.values()].flatMap(({ happened }) => happened);
    return all.sort((a, b) => a.atMs - b.atMs);
  }

  /** The page begins, or begins again, to listen to a process with these members. */
  listen(source: string, members: readonly string[], nowMs: number): void {
    const before = this.#sources.get(source);
    const fresh = { members, happened: [], aheadMs: 0 };
    this.#sources.set(source, { ...(before ?? fresh), sinceMs: nowMs });
  }

  hello(
    source: string,
    { happened, history, members, nowMs: theirMs }: Hello,
    nowMs: number,
  ): void {
    const aheadMs = theirMs - nowMs;
    const before = this.#sources.get(source);
    const events = happened.map((event) => ({ ...event, atMs: event.atMs - aheadMs }));
    this.#sources.set(source, {
      members: [...new Set([...(before?.members ?? []), ...members])],
      happened: [...older(before?.happened ?? [], events), ...events].slice(-MAX_EVENTS),
      aheadMs,
      sinceMs: before?.sinceMs ?? nowMs,
    });
    for (const [id, packed] of Object.entries(history)) {
      const moments = packed.map(unpackMoment).map((moment) => {
        return { ...moment, atMs: moment.atMs - aheadMs };
      });
      const known = this.known(id);
      this.#known.set(id, { ...known, moments: [...older(known.moments, moments), ...moments] });
    }
  }

  sample(source: string, sample: MemberSample, nowMs: number): void {
    const from = this.#sources.get(source);
    if (from === undefined) return;
    // A sample that was slow to arrive seems to come from a clock that is behind.
    from.aheadMs = Math.max(from.aheadMs - 1, sample.atMs - nowMs);
    const known = this.known(sample.member);
    const moment = { ...momentOf(sample), atMs: sample.atMs - from.aheadMs };
    const moments = withMoment(known.moments, moment, nowMs);
    this.#known.set(sample.member, { sample, heardMs: nowMs, moments });
    if (!from.members.includes(sample.member)) from.members = [...from.members, sample.member];
  }

  /** Returns true for the first report of a process, which may bring new tabs. */
  report(source: string, report: Report, heardMs: number): boolean {
    const isFirst = !this.#reports.has(source);
    this.#reports.set(source, { report, heardMs });
    return isFirst;
  }

  /** The latest report of each process. */
  reports(nowMs: number): readonly Heard[] {
    return [...this.#reports.values()].map(({ heardMs, report }) => {
      return { report, ageMs: nowMs - heardMs };
    });
  }

  /** Something has happened since the last sample: it counts at once. */
  tell(source: string, event: Happened): void {
    const from = this.#sources.get(source);
    if (from === undefined) return;
    const own = { ...event, atMs: event.atMs - from.aheadMs };
    from.happened = [...from.happened, own].slice(-MAX_EVENTS);
    const known = this.known(event.member);
    if (known.sample === undefined) return;
    if (event.what === 'role') {
      const { role, term } = event;
      this.#known.set(event.member, { ...known, sample: { ...known.sample, role, term } });
    } else if (event.what === 'closed' || event.what === 'fault') {
      const sample = { ...known.sample, isRunning: false };
      this.#known.set(event.member, { ...known, sample });
    }
  }
}

/** Those before the first one of `next`. A process that was started again knows fewer. */
function older<T extends { readonly atMs: number }>(all: readonly T[], next: readonly T[]): T[] {
  const untilMs = (next[0]?.atMs ?? Infinity) - JITTER_MS;
  return all.filter(({ atMs }) => atMs < untilMs);
}

function withMoment(all: readonly Moment[], next: Moment, nowMs: number): readonly Moment[] {
  const [before, last] = all.slice(-2);
  const isSame = last?.role === next.role && last.term === next.term;
  const isClose = before !== undefined && next.atMs - before.atMs < SPACING_MS;
  const kept = isSame && isClose ? all.slice(0, -1) : all;
  const first = kept.findIndex(({ atMs }) => atMs > nowMs - LONGEST_MS);
  return [...kept.slice(Math.max(first, 0)), next];
}
