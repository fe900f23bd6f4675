// Metrics on their way out of the process. They are collected when somebody asks for them: there is
// no registry that would hold every number a second time.
import { checkArgument, withMethods } from '../lib/check-arguments.ts';
import type { HistogramSnapshot } from '../node/index.ts';

export interface Metric {
  /** Begins with `coxswain_`, and ends in its base unit, or in `_total` for a counter. */
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  /** Values are divided by it: 1000 for milliseconds that are exported in seconds. Default 1. */
  readonly divisor?: number;
  readonly samples: readonly Sample[];
}

export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number | HistogramSnapshot;
}

export interface MetricSource {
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

/** Joins the metrics of several sources: each name once, with all samples. */
export function collectAll(sources: readonly MetricSource[]): readonly Metric[] {
  const metrics = new Map<string, Metric>();
  for (const metric of sources.flatMap((source) => source.collect())) {
    const { name, samples } = metric;
    const before = metrics.get(name);
    metrics.set(name, { ...metric, samples: [...(before?.samples ?? []), ...samples] });
  }
  return [...metrics.values()];
}

/** The number of bounds of an exported histogram. Each is twice the one before. */
const BOUNDS = 21;
/** The first bound of a distribution of times: 64 microseconds. The last one is 67 seconds. */
const FIRST_US = 64;

export interface Distribution {
  /** The same for every histogram of times, and for every other one. */
  readonly bounds: readonly number[];
  /** The number of samples up to each of the bounds. */
  readonly counts: readonly number[];
}

/**
 * Sums up the buckets of a histogram. Those of a node end at the same bounds, so no sample is
 * guessed. `divisor` is that of the metric: 1000 for a distribution of times.
 */
export function distributionOf({ buckets }: HistogramSnapshot, divisor: number): Distribution {
  const isTime = divisor === 1000;
  const [first, unit] = isTime ? [FIRST_US, 1e-6] : [1, 1];
  let [at, total] = [0, 0];
  const all = Array.from({ length: BOUNDS }, (_, power) => {
    const bound = first * 2 ** power;
    // A bucket of times ends at a whole number of microseconds, given in milliseconds.
    const endOf = (upTo: number) => (isTime ? Math.round(upTo * 1000) : upTo);
    for (let next = buckets[at]; next !== undefined && endOf(next.upTo) <= bound; ) {
      total += next.count;
      next = buckets[++at];
    }
    return { bound: bound * unit, total };
  });
  return { bounds: all.map(({ bound }) => bound), counts: all.map((each) => each.total) };
}
