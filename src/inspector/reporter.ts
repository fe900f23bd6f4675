// Reports on machines, sites, databases and alerts to the open pages. While no page is open,
// nothing is read.
import type { Cancel, Clock } from '../contracts/index.ts';
import { alertSamples } from './alert-sample.ts';
import { cardSamples } from './card-sample.ts';
import { ConflictReader } from './conflict-reader.ts';
import { deviceSamples } from './device-sample.ts';
import { machineSamples } from './machine-sample.ts';
import type { ProcessReport } from './messages.ts';
import type { InspectedSync, MemberInspectorOptions } from './options.ts';
import { messageOf } from './part.ts';
import { streamSamples } from './stream-sample.ts';

const REPORT_MS = 1000;
const NOTHING = { shown: [], more: 0 };

export interface ReporterParts
  extends Pick<
    MemberInspectorOptions,
    'alerts' | 'conflicts' | 'hub' | 'machines' | 'showValues' | 'sync'
  > {
  readonly clock: Clock;
  readonly isWatched: () => boolean;
  readonly publish: (report: ProcessReport) => void;
}

export class Reporter {
  readonly #parts: ReporterParts;
  readonly #conflicts: ConflictReader | undefined;
  #cancel: Cancel = () => undefined;

  constructor(parts: ReporterParts) {
    this.#parts = parts;
    const { clock, conflicts, showValues = true } = parts;
    this.#conflicts = conflicts && new ConflictReader([conflicts].flat(), clock, showValues);
  }

  /** Sends a report now, and further ones for as long as a page is open. */
  send(): void {
    const { alerts, clock, conflicts, hub, isWatched, machines, publish, showValues, sync } =
      this.#parts;
    if ([alerts, conflicts, hub, machines, sync].every((source) => source === undefined)) return;
    if (!isWatched()) {
      this.#conflicts?.rest();
      return;
    }
    this.#cancel();
    this.#cancel = clock.after(REPORT_MS, () => this.send());
    publish({
      ...(sync &&
        attempt(
          () => read(sync, clock.wallMs()),
          (error) => ({ sites: failed(error) }),
        )),
      machines:
        machines &&
        attempt(
          () => machineSamples(machines.read(), machines.member, showValues === true),
          failed,
        ),
      devices: hub && attempt(() => deviceSamples(hub, clock.wallMs()), failed),
      conflicts: this.#conflicts?.read(),
      alerts:
        alerts &&
        attempt(
          () => alertSamples(alerts, clock.wallMs()),
          (error) => ({ active: failed(error), recent: NOTHING, rules: NOTHING }),
        ),
    });
  }

  close(): void {
    this.#cancel();
    this.#conflicts?.close();
  }
}

function read(
  sync: InspectedSync,
  wallMs: number,
): Pick<ProcessReport, 'sites' | 'databases' | 'cards'> {
  const streams = sync.streams();
  return {
    sites: streamSamples(streams, 'site'),
    databases: streamSamples(streams, 'database'),
    cards: cardSamples(sync.checks?.() ?? [], sync.engineTasks?.() ?? [], wallMs),
  };
}

/** The host's objects may throw. That must not crash its process; the page shows the error. */
function attempt<T>(work: () => T, instead: (error: unknown) => T): T {
  try {
    return work();
  } catch (error) {
    return instead(error);
  }
}

function failed(error: unknown) {
  return { ...NOTHING, error: messageOf(error) };
}
