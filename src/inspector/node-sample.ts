// Builds a member's sample for the page from its status and its metrics.
import type { HistogramBucket, HistogramSnapshot } from '../node/index.ts';
import type { MemberSample, PeerSample } from './messages.ts';
import type { InspectedNode } from './options.ts';

/** Commit latency is measured over about this time. */
const WINDOW_MS = 5000;
const MAX_REPEAT_MS = 30_000;

/** Takes the samples of one node. */
export class NodeSampler {
  readonly #node: InspectedNode;
  /**
   * The commit histograms at the last samples. Totals since the start would hide recent changes.
   */
  readonly #before: (readonly [atMs: number, HistogramSnapshot])[] = [];
  #last: { readonly sample: MemberSample; readonly takenMs: number } | undefined;

  constructor(node: InspectedNode) {
    this.#node = node;
  }

  /** Metrics would be a third of what an idle device costs, so its history repeats a sample. */
  repeatIfIdle(atMs: number, nowMs: number): MemberSample | undefined {
    if (this.#last === undefined || nowMs - this.#last.takenMs > MAX_REPEAT_MS) return undefined;
    const { sample } = this.#last;
    if (sample.voters.length + sample.learners.length > 1 || sample.p50 !== undefined)
      return undefined;
    const { commit, last, role, running } = this.#node.status();
    const isIdle = running && role === sample.role && commit === last && last === sample.commit;
    return isIdle ? { ...sample, atMs } : undefined;
  }

  take(atMs: number, nowMs: number): MemberSample {
    this.#last = { sample: this.#read(atMs, nowMs), takenMs: nowMs };
    return this.#last.sample;
  }

  #read(atMs: number, nowMs: number): MemberSample {
    const status = this.#node.status();
    const { cluster, gauges, health, histograms } = this.#node.metrics();
    const { applied, base, commit, durable, last, leader, learners, role, term, terms } = status;
    const { canCommit, faultTolerance, hasLeader, votersHeard } = health.cluster;
    const [electionTimeoutMs] = status.electionTimeoutMs;
    const { snapshot, voters } = status;
    const buckets = this.#recent(histograms.commitMs, nowMs);
    return {
      member: status.id,
      atMs,
      cluster,
      isRunning: status.running,
      role,
      term,
      leader,
      base,
      last,
      durable,
      commit,
      applied,
      terms,
      voters,
      learners,
      electionTimeoutMs,
      uptimeMs: gauges.uptimeMs,
      snapshot: snapshot && { index: snapshot.index, bytes: snapshot.bytes },
      waitingVersions: health.waitingVersions,
      health: { reasons: health.reasons, hasLeader, canCommit, votersHeard, faultTolerance },
      peers: status.followers.map(({ id, isMatchKnown, match, silentMs }): PeerSample => {
        return { id, match: isMatchKnown ? match : undefined, silentMs };
      }),
      p50: quantileOf(buckets, 0.5),
      p99: quantileOf(buckets, 0.99),
    };
  }

  #recent(now: HistogramSnapshot, nowMs: number): readonly HistogramBucket[] {
    const oldest = this.#before[0]?.[1];
    this.#before.push([nowMs, now]);
    while ((this.#before[0]?.[0] ?? nowMs) <= nowMs - WINDOW_MS) this.#before.shift();
    return oldest === undefined ? [] : difference(now, oldest);
  }
}

/** The samples that `now` has and `before` did not have. Both are from the same histogram. */
export function difference(
  now: Pick<HistogramSnapshot, 'buckets'>,
  before: Pick<HistogramSnapshot, 'buckets'>,
): readonly HistogramBucket[] {
  const old = new Map(before.buckets.map(({ count, upTo }) => [upTo, count]));
  return now.buckets
    .map(({ count, upTo }) => ({ upTo, count: count - (old.get(upTo) ?? 0) }))
    .filter(({ count }) => count > 0);
}

/** Returns the upper bound of the bucket that holds this quantile; undefined without samples. */
export function quantileOf(buckets: readonly HistogramBucket[], share: number): number | undefined {
  const wanted = buckets.reduce((sum, { count }) => sum + count, 0) * share;
  let seen = 0;
  return buckets.find(({ count }) => {
    seen += count;
    return seen >= wanted;
  })?.upTo;
}
