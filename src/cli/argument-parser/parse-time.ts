// Reads a time as people type it. It must say its zone, because a restore must not depend on where
// the operator's shell happens to be.
import { CommandUsageError } from './command.ts';

const TIME = /^(\d{4}-\d\d-\d\d)(?:T|\s+)(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?\s*(.*)$/i;
const OFFSET = /^(?:Z|UTC|GMT|(?:UTC|GMT)?\s*([+-])(\d\d?)(?::?([0-5]\d))?)$/i;
/** As in the names of backups and log files. */
const COMPACT = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)/i;
/** A zone in brackets, after an optional offset (RFC 9557). */
const BRACKETED = /^(.*?)\s*\[(.+)\]$/;
const EXAMPLES =
  "such as 2030-01-31T14:05:00Z, '2030-01-31 15:05 +01:00' or '2030-01-31 15:05 Europe/Berlin'";
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** Returns ms since 1970. `flag` names the option. Throws a `CommandUsageError`. */
export function parseTime(flag: string, text: string): number {
  const refuse = (why: string) => new CommandUsageError(`${flag}: '${text}' ${why}`);
  const [, date, hour = '', minute, second = '00', fraction = '', suffix = ''] =
    TIME.exec(text.trim().replace(COMPACT, '$1-$2-$3T$4:$5:$6')) ?? [];
  const [, offset, named] = BRACKETED.exec(suffix) ?? [];
  const zone = offset || named || suffix;
  const millis = fraction.padEnd(3, '0').slice(0, 3);
  const local = `${date}T${hour.padStart(2, '0')}:${minute}:${second}.${millis}Z`;
  const localMs = Date.parse(local);
  // `Date.parse` takes 30 February for a day in March.
  if (Number.isNaN(localMs) || new Date(localMs).toISOString() !== local) {
    throw refuse(`is not a time; give one ${EXAMPLES}`);
  }
  if (!zone) throw refuse(`has no time zone; give a time ${EXAMPLES}`);
  const offsetMs = offsetOf(zone);
  if (offsetMs !== undefined && named !== undefined && !/^z$/i.test(zone)) {
    const namedMs = offsetOf(named) ?? zoneOf(named)?.(localMs - offsetMs);
    if (namedMs !== offsetMs) throw refuse('has an offset that does not match its time zone');
  }
  if (offsetMs !== undefined) return localMs - offsetMs;
  const offsetAt = zoneOf(zone);
  if (offsetAt === undefined) throw refuse(`has an unknown time zone; give a time ${EXAMPLES}`);
  const offsets = new Set([offsetAt(localMs - DAY_MS), offsetAt(localMs + DAY_MS)]);
  const [ms, other] = [...offsets].flatMap((each) =>
    offsetAt(localMs - each) === each ? localMs - each : [],
  );
  if (ms !== undefined && other === undefined) return ms;
  throw refuse('falls into a change of the clocks in that zone; give an offset such as +01:00');
}

function offsetOf(zone: string): number | undefined {
  const [whole, sign = '+', hours = '0', minutes = '0'] = OFFSET.exec(zone) ?? [];
  if (whole === undefined || Number(hours) > 14) return undefined;
  return Number(`${sign}1`) * (60 * Number(hours) + Number(minutes)) * MINUTE_MS;
}

/** Abbreviations such as CST are ambiguous, so a name needs a slash. */
function zoneOf(timeZone: string): ((ms: number) => number) | undefined {
  if (!timeZone.includes('/')) return undefined;
  try {
    const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
    return (ms) => offsetOf(format.formatToParts(ms).at(-1)?.value ?? '') ?? Number.NaN;
  } catch {
    return undefined;
  }
}
