// Passes metrics to the OpenTelemetry SDK as a `metricProducer`. The SDK's types are repeated here,
// so that it is not a dependency.
import type { HistogramSnapshot } from '../node/index.ts';
import {
  checkSources,
  collectAll,
  distributionOf,
  type Metric,
  type MetricSource,
} from './metric.ts';

/**
 * Seconds and nanoseconds since 1970.
 *
 * @inline
 */
type Time = [seconds: number, nanoseconds: number];

/** A `Resource` without attributes. A reader uses its own provider's resource instead. */
export interface EmptyResource {
  readonly attributes: Readonly<Record<string, string>>;
  /** Required by the SDK's `Resource` interface. */
  merge<Other>(other: Other | null): Other | EmptyResource;
  /** Returns no attributes. */
  getRawAttributes(): [];
}

/** @inline */
type Data<Type, Value> = {
  readonly descriptor: {
    readonly name: string;
    readonly description: string;
    readonly unit: string;
    readonly valueType: 1;
    readonly advice: object;
  };
  readonly aggregationTemporality: 1;
  readonly dataPointType: Type;
  readonly dataPoints: {
    readonly startTime: Time;
    readonly endTime: Time;
    readonly attributes: Readonly<Record<string, string>>;
    readonly value: Value;
  }[];
};

/** @inline */
type HistogramValue = {
  readonly count: number;
  readonly sum: number;
  readonly min: number;
  readonly max: number;
  readonly buckets: { readonly boundaries: number[]; readonly counts: number[] };
};

/**
 * A histogram, a gauge or a counter.
 *
 * @inline
 */
type MetricData =
  Data<0, HistogramValue> | Data<2, number> | (Data<3, number> & { readonly isMonotonic: true });

/** The SDK's `CollectionResult`, which `collect` returns. */
export interface CollectedMetrics {
  readonly resourceMetrics: {
    readonly resource: EmptyResource;
    readonly scopeMetrics: {
      readonly scope: { readonly name: string };
      readonly metrics: MetricData[];
    }[];
  };
  readonly errors: unknown[];
}

/** The SDK's `MetricProducer`. */
export interface OpenTelemetryProducer {
  /** Collects the current metrics from all sources. */
  collect(): Promise<CollectedMetrics>;
}

/** The values of the SDK's enums. */
const CUMULATIVE = 1;
const DATA_POINT = { histogram: 0, gauge: 2, counter: 3 } as const;
const DOUBLE = 1;

const RESOURCE: EmptyResource = {
  attributes: {},
  merge: (other) => other ?? RESOURCE,
  getRawAttributes: () => [],
};

/**
 * Creates a producer to pass in the `metricProducers` of an OpenTelemetry metric reader. Names and
 * bucket bounds are the same as for Prometheus. Throws ERR_INVALID_OPTION.
 */
export function openTelemetryProducer(sources: readonly MetricSource[]): OpenTelemetryProducer {
  checkSources('openTelemetryProducer', sources);
  const startTime = timeOf(Date.now());
  return {
    collect: async () => {
      const endTime = timeOf(Date.now());
      const metrics = collectAll(sources).map((metric) => dataOf(metric, startTime, endTime));
      const scopeMetrics = [{ scope: { name: 'coxswain' }, metrics }];
      return { resourceMetrics: { resource: RESOURCE, scopeMetrics }, errors: [] };
    },
  };
}

function dataOf(metric: Metric, startTime: Time, endTime: Time): MetricData {
  const { divisor = 1, help, name, samples, type } = metric;
  const data = {
    descriptor: { name, description: help, unit: unitOf(metric), valueType: DOUBLE, advice: {} },
    aggregationTemporality: CUMULATIVE,
    dataPointType: DATA_POINT[type],
    ...(type === 'counter' ? { isMonotonic: true } : {}),
    dataPoints: samples.map(({ labels: attributes, value }) => {
      const known = typeof value === 'number' ? value / divisor : histogramOf(value, divisor);
      return { startTime, endTime, attributes, value: known };
    }),
  };
  // The values of a metric match its type, which `Metric` cannot express.
  return data as MetricData;
}

/** A count has no unit: when exported to Prometheus, a gauge with unit 1 is renamed `…_ratio`. */
function unitOf({ divisor, name }: Metric): string {
  if (divisor === 1000) return 's';
  if (name.endsWith('_ratio')) return '1';
  return /_bytes(_total)?$/.test(name) ? 'By' : '';
}

function histogramOf(value: HistogramSnapshot, divisor: number): HistogramValue {
  const { count, max, min, sum } = value;
  const { bounds, counts } = distributionOf(value, divisor);
  // OpenTelemetry's buckets are not cumulative. The last one holds all above the last bound.
  const own = [...counts, count].map((each, at) => each - (counts[at - 1] ?? 0));
  return {
    count,
    sum: sum / divisor,
    min: min / divisor,
    max: max / divisor,
    buckets: { boundaries: [...bounds], counts: own },
  };
}

function timeOf(wallMs: number): Time {
  return [Math.floor(wallMs / 1000), (wallMs % 1000) * 1_000_000];
}
