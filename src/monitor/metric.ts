// The data model that the exporters share. Metrics are collected on demand, so there is no registry
// that holds a second copy of every value.
import { checkArgument, withMethods } from '../lib/check-arguments.ts';
import type { HistogramSnapshot } from '../node/index.ts';

/** A metric with its current samples. */
export interface Metric {
  /** Begins with `coxswain_`, and ends in its base unit, or in `_total` for a counter. */
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  /** Values are divided by it: 1000 for milliseconds that are exported in seconds. Default 1. */
  readonly divisor?: number;
  readonly samples: readonly Sample[];
}

/** One value of a metric, with its labels. */
export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number | HistogramSnapshot;
}

/** A source of metrics for the exporters, such as `nodeMetrics(node)` or a monitor. */
export interface MetricSource {
  /** Returns the current metrics. */
  collect(): readonly Metric[];
}

/** Throws ERR_INVALID_OPTION, which names the call. */
export function checkSources(call: string, sources: readonly MetricSource[]): void {
  const list = { accepted: 'a list, such as [nodeMetrics(node)]', accepts: Array.isArray };
  checkArgument(`${call}: sources`, sources, list);
  for (const [at, source] of sources.entries()) {
    checkArgument(`${call}: sources[${at}]`, source, withMethods('collect'));
  }
}

/** Merges the metrics of several sources: each name once, with all its samples. */
export function collectAll(sources: readonly MetricSource[]): readonly Metric[] {
  const metrics = new Map<string, Metric>();
  for (const metric of sources.flatMap((source) => source.collect())) {
    const { name, samples } = metric;
    const before = metrics.get(name);
    metrics.set(name, { ...metric, samples: [...(before?.samples ?? []), ...samples] });
  }
  return [...metrics.values()];
}

/** The number of bucket bounds in an exported histogram. Each is twice the previous one. */
const BOUNDS = 21;
/** The first bound for durations: 64 microseconds. The last one is 67 seconds. */
const FIRST_US = 64;

export interface Distribution {
  /** All histograms of durations share one set of bounds, and all others share another. */
  readonly bounds: readonly number[];
  /** The cumulative number of samples up to each bound. */
  readonly counts: readonly number[];
}

/**
 * Converts a histogram to cumulative buckets. A node's buckets end at the same bounds, so nothing
 * is interpolated. `divisor` is the metric's: 1000 for durations.
 */
export function distributionOf({ buckets }: HistogramSnapshot, divisor: number): Distribution {
  const isTime = divisor === 1000;
  const [first, unit] = isTime ? [FIRST_US, 1e-6] : [1, 1];
  let at = 0;
  let total = 0;
  const all = Array.from({ length: BOUNDS }, (_, power) => {
    const bound = first * 2 ** power;
    // A bucket of durations ends at a whole number of microseconds, given in milliseconds.
    const endOf = (upTo: number) => (isTime ? Math.round(upTo * 1000) : upTo);
    for (let next = buckets[at]; next !== undefined && endOf(next.upTo) <= bound;) {
      total += next.count;
      next = buckets[++at];
    }
    return { bound: bound * unit, total };
  });
  return { bounds: all.map(({ bound }) => bound), counts: all.map((each) => each.total) };
}
