// Merges the reports of several processes.
import type { ProcessReport, StreamSample, TruncatedList } from '../../messages.ts';

export interface ReceivedReport {
  readonly report: ProcessReport;
  /** The time since the report arrived. */
  readonly ageMs: number;
}

/** Reports come once a second. After this time, the last one is stale. */
export const OLD_MS = 5000;

/** Returns the reports that cover a topic. Stale ones count only if there is no fresh one. */
export function witnesses(
  all: readonly ReceivedReport[],
  about: keyof ProcessReport,
): readonly ReceivedReport[] {
  const having = all.filter(({ report }) => report[about] !== undefined);
  const heard = having.filter(({ ageMs }) => ageMs <= OLD_MS);
  return heard.length > 0 ? heard : having;
}

/** Only the leader of a cluster replicates; the others may report the stream as paused. */
export function streamsOf(parts: readonly TruncatedList<StreamSample>[]): readonly StreamSample[] {
  const streams = new Map<string, StreamSample>();
  for (const stream of parts.flatMap(({ shown }) => shown)) {
    const key = stream.direction + stream.peer;
    if ((streams.get(key)?.state ?? 'paused') === 'paused') streams.set(key, stream);
  }
  return [...streams.values()];
}
