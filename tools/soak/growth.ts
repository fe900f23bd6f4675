// Finds leaks in the samples of a soak test. It uses nothing from src.
//
// Single samples say little: a snapshot, an election or a backlog raises them for a while. A leak
// raises their floor. So the run after its warm-up is cut into three windows, and the floor of the
// last is compared with that of the first.
import { type JournalLine, linesOf, type Measure } from './journal.ts';

const MINUTE_MS = 60_000;
const KIB = 1024;
const MIB = 1024 * KIB;

/** The history of the keys and the events of the machine reach their limits in this time. */
const LEAST_WARM_UP_MS = 5 * MINUTE_MS;
const LEAST_WINDOW_MS = MINUTE_MS;
const LEAST_SAMPLES = 3;

export const LEAST_MINUTES = (LEAST_WARM_UP_MS + 3 * LEAST_WINDOW_MS) / MINUTE_MS;

/** How far a floor may rise without a leak: about twice as far as in sound runs. */
export const MAY_RISE: Readonly<Record<Measure, number>> = {
  // The heap without the compiled code.
  heapBytes: 2 * MIB,
  // V8 optimizes a function after many calls, and the rarer ones get there only after an hour.
  codeBytes: 6 * MIB,
  externalBytes: MIB / 2,
  rssBytes: 64 * MIB,
  // A member has a dozen more connections while the workers use it.
  descriptors: 24,
  handles: 24,
  // Those that are still open, and so keep their space on the disk.
  deletedFiles: 0,
  timers: 8,
  sessions: 8,
  snapshotBytes: 16 * KIB,
  files: 3,
  // Backups and log files. The members add 100 in a minute, but a sick one adds none.
  archiveFiles: 60,
  // A member's two segments begin with 1 MiB each, and double twice under this load.
  fileBytes: 8 * MIB,
};

export interface Trend {
  /** A process or a folder. */
  readonly of: string;
  readonly measure: Measure;
  /** The floor in each window. It is undefined where there are too few samples. */
  readonly floors: readonly (number | undefined)[];
}

export interface Growth {
  /** Where the windows begin and end, in minutes since the load began. */
  readonly bounds: readonly number[];
  readonly trends: readonly Trend[];
  readonly findings: readonly string[];
}

/** Returns undefined if the run is too short to judge. */
export function judgeGrowth(journal: readonly JournalLine[]): Growth | undefined {
  const beginMs = linesOf(journal, 'begin')[0]?.atMs ?? Infinity;
  const runMs = (linesOf(journal, 'end')[0]?.atMs ?? 0) - beginMs;
  if (runMs < LEAST_MINUTES * MINUTE_MS) return undefined;
  const warmUpMs = Math.max(LEAST_WARM_UP_MS, runMs / 4);
  const windowMs = (runMs - warmUpMs) / 3;
  const points = linesOf(journal, 'sample').flatMap(({ atMs, measures, of }) => {
    const window = Math.floor((atMs - beginMs - warmUpMs) / windowMs);
    const measured = Object.entries(measures) as [Measure, number][];
    return measured.map(([measure, value]) => ({ of, measure, value, window }));
  });
  const series = Map.groupBy(points, ({ measure, of }) => `${of} ${measure}`);
  const trends = [...series.values()].map((own) => {
    const { measure, of } = own[0] as (typeof points)[number];
    const valuesIn = (window: number) =>
      own.flatMap((one) => (one.window === window ? one.value : []));
    return { of, measure, floors: [0, 1, 2].map((window) => floorOf(valuesIn(window))) };
  });
  const bounds = [0, 1, 2, 3].map((window) => (warmUpMs + window * windowMs) / MINUTE_MS);
  return { bounds, trends, findings: [...findLeaks(trends)] };
}

export function formatAmount(measure: Measure, amount: number | undefined): string {
  if (amount === undefined) return 'none';
  return measure.endsWith('Bytes') ? `${(amount / MIB).toFixed(2)} MiB` : String(amount);
}

function* findLeaks(trends: readonly Trend[]): Generator<string> {
  const compared = new Set<string>();
  for (const { floors, measure, of } of trends) {
    const [early, , late] = floors;
    if (early === undefined || late === undefined) continue;
    compared.add(measure);
    if (late - early <= MAY_RISE[measure]) continue;
    const [from, to] = [early, late].map((floor) => formatAmount(measure, floor));
    yield `${of}: ${measure} has grown from ${from} to ${to}`;
  }
  const missing = Object.keys(MAY_RISE).filter((measure) => !compared.has(measure));
  if (missing.length > 0) yield `there are too few samples of ${missing.join(', ')}`;
}

/** The lower quartile. The minimum would depend on one sample, such as one taken in an outage. */
function floorOf(values: readonly number[]): number | undefined {
  if (values.length < LEAST_SAMPLES) return undefined;
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 4)];
}
