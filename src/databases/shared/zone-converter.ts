// The converter `{ zone }`: turns an instant into the local time of a zone, and a local time into
// its instant.
import { momentIn } from './key-spellings.ts';

const DAY_MS = 86_400_000;
const OFFSET = /^(?:GMT)?(?:([+-])(\d\d):(\d\d)(?::(\d\d))?)?$/;
const HAS_OFFSET = /:\d\d(\.\d+)?(Z|[+-]\d\d(:?\d\d)?)$/;

/** Returns the zone's distance from UTC at an instant. Both are in ms. */
type OffsetAt = (instantMs: number) => number;

function offsetIn(text: string): number {
  const [, sign, hours = 0, minutes = 0, seconds = 0] = OFFSET.exec(text) ?? [];
  const ms = 1000 * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
  return sign === '-' ? -ms : ms;
}

/** Throws a RangeError for an unknown zone. */
function offsetsOf(timeZone: string): OffsetAt {
  const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  return (instantMs) => offsetIn(format.format(instantMs).split(' ').at(-1) ?? '');
}

export function isZone(zone: unknown): boolean {
  try {
    return typeof zone === 'string' && offsetsOf(zone) !== undefined;
  } catch {
    return false;
  }
}

/**
 * An instant has an offset, or comes from a `timestamp` of MariaDB or MySQL, in UTC. With
 * `shownZone`, it stands for its local time in that zone.
 */
export function zoneConverter(
  zone: string,
  shownZone?: string,
): (value: string, column: { readonly type: string }) => string {
  const offsetAt = offsetsOf(zone);
  const shownOffsetAt = isZone(shownZone) ? offsetsOf(String(shownZone)) : undefined;
  return (value, { type }) => {
    if (/^(-?infinity$|0000-00-00)/.test(value)) return value;
    const moment = momentIn(value);
    const ms = Date.parse(`${moment?.date}T${moment?.time}Z`);
    // `Date` takes 30 February for a day in March.
    if (moment === undefined || Number.isNaN(ms) || !textOf(ms, '').startsWith(moment.date)) {
      throw new Error(`${value} is not a time in the years 1 to 9999`);
    }
    if (shownZone === undefined && (type === 'timestamptz' || HAS_OFFSET.test(value))) {
      return textOf(ms + offsetAt(ms), moment.fraction);
    }
    const local = ms + (shownOffsetAt?.(ms) ?? 0);
    // A local time that occurs twice, when the clocks go back, is taken for the first one.
    const offset = [local - DAY_MS, local + DAY_MS]
      .map(offsetAt)
      .find((each) => offsetAt(local - each) === each);
    if (offset === undefined) {
      throw new Error(`the clocks in ${zone} have skipped ${textOf(local, moment.fraction)}`);
    }
    return `${textOf(local - offset, moment.fraction)}+00:00`;
  };
}

function textOf(ms: number, fraction: string): string {
  const text = new Date(ms).toISOString().slice(0, -5).replace('T', ' ');
  return fraction === '' ? text : `${text}.${fraction}`;
}
