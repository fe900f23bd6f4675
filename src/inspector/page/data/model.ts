// The page's data: each member's latest sample, its recent history, and the events. All times are
// converted to this browser's clock, because the members' clocks may differ.
import {
  type Happened,
  type HistoryPoint,
  type InspectorHello,
  type MemberSample,
  momentOf,
  type ProcessReport,
  unpackMoment,
} from '../../messages.ts';
import type { ReceivedReport } from './reports.ts';

/** A member that has sent nothing for this long is silent. Samples come twice a second. */
export const SILENT_MS = 1600;
/** The longest time that the page can show. */
export const LONGEST_MS = 900_000;
/** History points without a change are kept at most once in this many milliseconds. */
const SPACING_MS = 900;
const MAX_EVENTS = 400;
/** An event that is sent again may seem to be this much earlier. */
const JITTER_MS = 100;

export interface KnownMember {
  readonly sample: MemberSample | undefined;
  /** When the page last heard from it; -Infinity if never. */
  readonly heardMs: number;
  readonly moments: readonly HistoryPoint[];
}

interface SampleSource {
  members: readonly string[];
  happened: readonly Happened[];
  /** The source's clock minus the browser's. */
  aheadMs: number;
  /** Since when the page has been trying to receive from it, without a pause. */
  sinceMs: number;
  /** The leader whose sample came with the source's latest sample. */
  relayed?: string | undefined;
}

const NOTHING: KnownMember = { sample: undefined, heardMs: -Infinity, moments: [] };

export class PageModel {
  readonly #known = new Map<string, KnownMember>();
  readonly #sources = new Map<string, SampleSource>();
  readonly #reports = new Map<
    string,
    { readonly report: ProcessReport; readonly heardMs: number }
  >();

  /** Returns the members that the page expects samples from, and since when. */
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

  known(id: string): KnownMember {
    return this.#known.get(id) ?? NOTHING;
  }

  /** Returns all events, oldest first. */
  happened(): readonly Happened[] {
    const all = [...this.#sources.values()].flatMap(({ happened }) => happened);
    return all.sort((a, b) => a.atMs - b.atMs);
  }

  /** Records that the page has connected, or reconnected, to a process with these members. */
  listen(source: string, members: readonly string[], nowMs: number): void {
    const before = this.#sources.get(source);
    const fresh = { members, happened: [], aheadMs: 0 };
    this.#sources.set(source, { ...(before ?? fresh), sinceMs: nowMs });
  }

  hello(
    source: string,
    { happened, history, members, nowMs: theirMs }: InspectorHello,
    nowMs: number,
  ): void {
    const aheadMs = theirMs - nowMs;
    const before = this.#sources.get(source);
    const events = happened.map((event) => ({ ...event, atMs: event.atMs - aheadMs }));
    const earlier = before?.members ?? [];
    // A load balancer has chosen another process, which says nothing about the earlier one.
    const isOther = members.length > 0 && !members.some((id) => earlier.includes(id));
    if (isOther) for (const id of earlier) this.#forget(id);
    this.#forget(before?.relayed);
    this.#sources.set(source, {
      members: isOther ? members : [...new Set([...earlier, ...members])],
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
    const { relayed } = sample;
    if (from.relayed !== relayed?.member) this.#forget(from.relayed);
    from.relayed = relayed?.member;
    if (relayed !== undefined) this.#record(from, relayed, nowMs);
    this.#record(from, sample, nowMs);
    if (!from.members.includes(sample.member)) from.members = [...from.members, sample.member];
  }

  /** Drops a sample that nothing will renew, and keeps the member's history. */
  #forget(id: string | undefined): void {
    if (id === undefined || !this.#known.has(id)) return;
    this.#known.set(id, { ...NOTHING, moments: this.known(id).moments });
  }

  #record(from: SampleSource, sample: MemberSample, nowMs: number): void {
    const known = this.known(sample.member);
    const moment = { ...momentOf(sample), atMs: sample.atMs - from.aheadMs };
    const moments = withMoment(known.moments, moment, nowMs);
    this.#known.set(sample.member, { sample, heardMs: nowMs, moments });
  }

  /** Returns true for the first report of a process, which may bring new tabs. */
  report(source: string, report: ProcessReport, heardMs: number): boolean {
    const isFirst = !this.#reports.has(source);
    this.#reports.set(source, { report, heardMs });
    return isFirst;
  }

  /** The latest report of each process. */
  reports(nowMs: number): readonly ReceivedReport[] {
    return [...this.#reports.values()].map(({ heardMs, report }) => {
      return { report, ageMs: nowMs - heardMs };
    });
  }

  /** Applies an event at once, without waiting for the next sample. */
  addEvent(source: string, event: Happened): void {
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

/** Returns the items before the first of `next`. A restarted process has a shorter history. */
function older<T extends { readonly atMs: number }>(all: readonly T[], next: readonly T[]): T[] {
  const untilMs = (next[0]?.atMs ?? Infinity) - JITTER_MS;
  return all.filter(({ atMs }) => atMs < untilMs);
}

function withMoment(
  all: readonly HistoryPoint[],
  next: HistoryPoint,
  nowMs: number,
): readonly HistoryPoint[] {
  const [before, last] = all.slice(-2);
  const isSame = last?.role === next.role && last.term === next.term;
  const isClose = before !== undefined && next.atMs - before.atMs < SPACING_MS;
  const kept = isSame && isClose ? all.slice(0, -1) : all;
  const first = kept.findIndex(({ atMs }) => atMs > nowMs - LONGEST_MS);
  return [...kept.slice(Math.max(first, 0)), next];
}
