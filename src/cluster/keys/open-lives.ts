// The `LiveKeys` that are open in one process, for its metrics and for the list of readers.
import type { ReaderReport } from '../../http/internal.ts';
import type { Metric, Reading } from '../../monitor/index.ts';
import { type LiveStats, liveMetrics, liveReadings } from '../../monitor/internal.ts';

export interface OpenLive {
  readonly ageMs: number;
  report(): ReaderReport;
}

export class OpenLives {
  readonly all: Set<OpenLive> = new Set();

  reports(): readonly ReaderReport[] {
    return [...this.all].map((live) => live.report());
  }

  collect(): readonly Metric[] {
    return liveMetrics(this.#stats());
  }

  readings(member: string): readonly Reading[] {
    return liveReadings(this.#stats(), member);
  }

  #stats(): readonly LiveStats[] {
    return [...this.all].map((live) => ({ ...live.report(), ageMs: live.ageMs }));
  }
}
