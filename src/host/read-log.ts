// Every read of a log store goes through here. A store with a mistake, such as a query without
// ORDER BY, can pass its suite, and would then make its member apply the wrong entries in silence.
import type { LogEntry, LogStore } from '../contracts/index.ts';
import { storeError } from './store-call.ts';

/** Like `log.read`, but rejects with ERR_STORE_FAILED if the store returns other entries. */
export async function readLog(
  log: Pick<LogStore, 'read'>,
  from: number,
  until: number,
  maxBytes: number,
): Promise<readonly LogEntry[]> {
  const found = await log.read(from, until, maxBytes);
  const wrong = (what: string) =>
    storeError('read', new Error(`read(${from}, ${until}) has returned ${what}`));
  if (!Array.isArray(found) || found.length === 0) throw wrong('no entries');
  return found.slice(0, until - from).map((given: LogEntry | undefined, at) => {
    const index = from + at;
    if (given === undefined || Number(given?.index) !== index) {
      const rule = 'Entries must be in order and without a gap';
      throw wrong(`entry ${given?.index} in place of entry ${index}. ${rule}`);
    }
    const entry = withNumbers(given);
    const field = invalidField(entry);
    if (field !== undefined) throw wrong(`entry ${index} without a valid ${field}`);
    return entry;
  });
}

/** Database drivers return 64-bit integers as text or as bigints. */
function withNumbers(entry: LogEntry): LogEntry {
  const { index, term, timeMs } = entry;
  if (typeof index === 'number' && typeof term === 'number' && typeof timeMs === 'number') {
    return entry;
  }
  const { body, kind } = entry;
  const parse = (value: unknown) => Number(value ?? Number.NaN);
  return { index: parse(index), term: parse(term), timeMs: parse(timeMs), kind, body };
}

function invalidField({ body, kind, term, timeMs }: LogEntry): keyof LogEntry | undefined {
  if (!Number.isSafeInteger(term)) return 'term';
  if (!Number.isFinite(timeMs)) return 'timeMs';
  if (typeof kind !== 'string') return 'kind';
  return ArrayBuffer.isView(body) ? undefined : 'body';
}
