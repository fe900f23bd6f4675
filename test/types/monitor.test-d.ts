// The producer fits `metricProducers` of the OpenTelemetry SDK without a cast. The declarations are
// those of @opentelemetry/sdk-metrics 2.12, as far as they demand something of a producer.
import { openTelemetryProducer } from 'coxswain/monitor';

type Attributes = Record<string, string | number | boolean | undefined>;

interface Resource {
  readonly attributes: Attributes;
  merge(other: Resource | null): Resource;
  getRawAttributes(): [string, string | Promise<string>][];
}

interface Data<Type, Value> {
  readonly descriptor: { name: string; description: string; unit: string; valueType: 0 | 1 };
  readonly aggregationTemporality: 0 | 1;
  readonly dataPointType: Type;
  readonly dataPoints: {
    startTime: [number, number];
    endTime: [number, number];
    attributes: Attributes;
    value: Value;
  }[];
}

type MetricData =
  | Data<0, { buckets: { boundaries: number[]; counts: number[] }; count: number }>
  | Data<2, number>
  | (Data<3, number> & { readonly isMonotonic: boolean });

interface MetricProducer {
  collect(options?: { timeoutMillis?: number }): Promise<{
    resourceMetrics: {
      resource: Resource;
      scopeMetrics: { scope: { name: string }; metrics: MetricData[] }[];
    };
    errors: unknown[];
  }>;
}

export const producer: MetricProducer = openTelemetryProducer([]);
