// The resource usage of the process: CPU, memory, disk, network and event loop.
import { statfs } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import type { Clock } from '../../contracts/index.ts';
import { containerMemory, residentBytes, systemClock } from '../../host/index.ts';
import { checkOptions, type Rules, TEXT, withMethods } from '../../lib/check-arguments.ts';
import type { Reading, Readings } from '../alerts/alert-rule.ts';
import { Lookback } from '../lookback.ts';
import { type MonitoredNode, memberLabels } from '../member-labels.ts';
import type { Metric, MetricSource } from '../metric.ts';
import { type MonitorPart, metricsOf, readingsOf, SYSTEM } from './monitor-table.ts';

/** The options of `SystemMonitor`. */
export interface SystemMonitorOptions {
  /** Its traffic is `network_traffic`. Its cluster and id become labels of the metrics. */
  readonly node?: MonitoredNode;
  /** A directory on the disk that `disk_usage` measures, such as the storage directory. */
  readonly folder?: string;
  /** Default: the system clock. */
  readonly clock?: Clock;
}

/** The metrics of a `SystemMonitor`. Unknown values are undefined. Rates cover about 30 s. */
export interface SystemMetrics {
  /** CPU time of the process; 1 is one core. */
  readonly cpu_usage: number | undefined;
  /**
   * Resident memory as a fraction of the container's limit, or else of the machine's memory. It is
   * NaN while the process has no free file descriptor.
   */
  readonly memory_usage: number;
  /** The used fraction of the disk, from 0 to 1. */
  readonly disk_usage: number | undefined;
  /** The bytes per second that the node sends and receives. */
  readonly network_traffic: number | undefined;
  /** The fraction of time in which the event loop was busy, from 0 to 1. */
  readonly loop_utilization: number | undefined;
}

interface UsageTotals {
  readonly cpuMs: number;
  readonly networkBytes: number;
  readonly loop: ReturnType<typeof performance.eventLoopUtilization>;
}

const WINDOW_MS = 30_000;
const DISK_MS = 30_000;
const OPTIONS: Rules = {
  node: withMethods('metrics'),
  folder: TEXT,
  clock: withMethods('now'),
};

/** Measures the CPU, memory, disk, network and event loop usage of this process. */
export class SystemMonitor implements MetricSource, Readings {
  readonly #node: MonitoredNode | undefined;
  readonly #folder: string | undefined;
  readonly #clock: Clock;
  readonly #totals = new Lookback<UsageTotals>(WINDOW_MS);
  #diskUsage: number | undefined;
  #diskAtMs = Number.NEGATIVE_INFINITY;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: SystemMonitorOptions = {}) {
    checkOptions('SystemMonitor', options, OPTIONS);
    this.#node = options.node;
    this.#folder = options.folder;
    this.#clock = options.clock ?? systemClock;
    this.#totals.add(this.#readTotals(), this.#clock.now());
    this.#readDisk();
  }

  /** Returns the current resource usage. */
  metrics(): SystemMetrics {
    this.#readDisk();
    const nowMs = this.#clock.now();
    const now = this.#readTotals();
    const before = this.#totals.add(now, nowMs);
    const passedMs = nowMs - (before?.atMs ?? nowMs);
    const memory = { memory_usage: residentBytes() / containerMemory() };
    const disk = { disk_usage: this.#diskUsage };
    if (before === undefined || passedMs === 0) {
      const rates = {
        cpu_usage: undefined,
        network_traffic: undefined,
        loop_utilization: undefined,
      };
      return { ...memory, ...disk, ...rates };
    }
    const { cpuMs, loop, networkBytes } = before.value;
    const traffic = ((now.networkBytes - networkBytes) / passedMs) * 1000;
    return {
      cpu_usage: (now.cpuMs - cpuMs) / passedMs,
      ...memory,
      ...disk,
      network_traffic: this.#node === undefined ? undefined : traffic,
      loop_utilization: performance.eventLoopUtilization(now.loop, loop).utilization,
    };
  }

  /** Returns the metrics for the exporters. */
  collect(): readonly Metric[] {
    return metricsOf(SYSTEM, this.#parts());
  }

  /** Returns the readings for an `AlertManager`. */
  read(): readonly Reading[] {
    return readingsOf(this.#parts());
  }

  #parts(): readonly MonitorPart[] {
    const labels = memberLabels(this.#node);
    const metrics = this.metrics();
    const values = { ...metrics, memory_usage: metrics.memory_usage || undefined };
    return [{ of: labels['member'], labels, values }];
  }

  #readTotals(): UsageTotals {
    const { system, user } = process.cpuUsage();
    const { receivedBytes = 0, sentBytes = 0 } = this.#node?.metrics().counters ?? {};
    return {
      cpuMs: (system + user) / 1000,
      networkBytes: receivedBytes + sentBytes,
      loop: performance.eventLoopUtilization(),
    };
  }

  /** Runs in the background, so that a hanging disk does not block the other metrics. */
  #readDisk(): void {
    const nowMs = this.#clock.now();
    if (this.#folder === undefined || nowMs - this.#diskAtMs < DISK_MS) return;
    this.#diskAtMs = nowMs;
    statfs(this.#folder).then(
      ({ bavail, bfree, blocks }) => {
        const used = blocks - bfree;
        this.#diskUsage = used + bavail === 0 ? undefined : used / (used + bavail);
      },
      () => {
        this.#diskUsage = undefined;
      },
    );
  }
}
