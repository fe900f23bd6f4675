// The rule for times: unless the source's server and this process are both in UTC, a pair of an
// instant and a local time needs a converter. `{ zone }` names the zone of the local time.
//
// A `timestamp` of MariaDB or MySQL is both. Its server stores an instant, but drivers write and
// read the text that their session shows, in a zone of their own. So it is a local time beside a
// `timestamptz`, and an instant beside a local time. Equal zones outside UTC prove nothing, because
// the options of the application's driver are unknown.
import { isZone } from '../shared/zone-converter.ts';
import type { SinkDialect } from './dialect.ts';
import type { Feed } from './registry.ts';
import { baseTypeOf, type SourceColumn, type StoredColumn, type TargetColumn } from './schema.ts';
import { FIXED_ZONE } from './table-design.ts';

/** `shown` is a local time that the source's server makes of an instant. */
type TimeKind = 'instant' | 'local' | 'shown';

export interface TimePair {
  readonly from: TimeKind;
  readonly to: 'instant' | 'local';
  /** Whether the target shows its instants as local times. */
  readonly isShownInTarget?: boolean;
}

/** Returns undefined unless every value on both sides is a date with a time. */
export function timePairOf<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  column: TargetColumn<Column>,
): TimePair | undefined {
  const { from } = column;
  const type = from.dialect === 'postgres' || from.dialect === 'mysql' ? baseTypeOf(from) : '';
  const hasZone = dialect.hasZone?.(column);
  if (!type.startsWith('timestamp') || hasZone === undefined) return undefined;
  const to = hasZone ? 'instant' : 'local';
  const isShownInTarget = hasZone && dialect.syntax.dialect === 'mysql';
  if (!/^timestamptz| with time zone/.test(type)) return { from: 'local', to, isShownInTarget };
  const isShown = from.dialect === 'mysql' && hasZone && !isShownInTarget;
  return { from: isShown ? 'shown' : 'instant', to };
}

/** See `Feed.localZones`. */
export function localZonesOf<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  columns: readonly TargetColumn<Column>[],
): Feed['localZones'] {
  const zones = columns.flatMap((column) => {
    const { converter } = column.from;
    const isLocal = typeof converter === 'object' && timePairOf(dialect, column)?.to === 'local';
    return isLocal ? [[column.name, converter.zone] as const] : [];
  });
  return zones.length > 0 ? zones : undefined;
}

/**
 * `serverZone` is that of the source, and undefined for UTC. `formerZone` is the zone in which the
 * stream has last written this column as a local time.
 */
export function findTimeProblem(
  pair: TimePair,
  column: SourceColumn,
  serverZone: string | undefined,
  formerZone: string | undefined,
): string | undefined {
  const { converter } = column;
  const hasZoneConverter = typeof converter === 'object';
  if (pair.from === pair.to) {
    if (!hasZoneConverter) return undefined;
    const fact = `both types have ${pair.to === 'instant' ? 'a' : 'no'} zone`;
    return `${fact}, so { zone } would move each time; give only the other columns that converter`;
  }
  if (hasZoneConverter && pair.from === 'shown' && converter.zone === formerZone) {
    const fact = "the target's type has gained a zone, so the same { zone } would move each time";
    const remedy =
      "if that zone is right for the new type too, start once with 'asIs', and read the target " +
      'only after the next start with { zone } has caught up';
    return `${fact}; ${adviseForShown(column, serverZone)}; ${remedy}`;
  }
  if (hasZoneConverter && pair.from === 'shown' && !isExact(serverZone)) {
    const fact = `{ zone } needs the zone of the source, but ${serverZone} names no zone exactly`;
    return `${fact}; ${adviseForShown(column, serverZone)}`;
  }
  const zone = serverZone ?? zoneOfProcess();
  if (converter !== undefined || zone === undefined) return undefined;
  const owner = serverZone === undefined ? "this process's" : "the source's";
  const fact = `the target would read ${READINGS[pair.from]}, but ${owner} time zone is ${zone}`;
  const limit = pair.isShownInTarget ? PREFER_DATETIME : '';
  return `${fact}; ${ADVICE[pair.from](column, serverZone)}${limit}`;
}

const READINGS: Readonly<Record<TimeKind, string>> = {
  instant: 'an instant as its time in UTC',
  local: 'a local time as a time in UTC',
  shown: 'the instant that the server has stored, which a driver in another zone does not read',
};

type Advise = (column: SourceColumn, serverZone: string | undefined) => string;

const ADVICE: Readonly<Record<TimeKind, Advise>> = {
  instant: adviseForInstant,
  local: adviseForLocal,
  shown: adviseForShown,
};

const PREFER_DATETIME = "; unless the target's driver uses its session's zone, use datetime";
const NAME_IT = 'name the meaning in the option convert';
const DRIVER_ZONE =
  "the zone of the application's driver, which is that of its process unless an option such as " +
  "timezone: 'Z' sets another";

function adviseForLocal({ isKey }: SourceColumn): string {
  if (isKey) return `change the target's type, or ${NAME_IT}: 'asIs' if the times are in UTC`;
  const zone = `the server's zone if the server fills the column, and otherwise ${DRIVER_ZONE}`;
  return `change the target's type, or ${NAME_IT}: { zone } with ${zone}`;
}

function adviseForInstant({ dialect, isKey }: SourceColumn, zone: string | undefined): string {
  const inUtc = "'asIs' if the application reads the target's times as UTC";
  const converted = "{ zone } with the zone in which the application reads the target's times";
  if (dialect !== 'mysql')
    return `change the target's type, or ${NAME_IT}: ${isKey ? inUtc : converted}`;
  const ifSame = "if the application's old and new drivers use the same zone, as by default";
  if (isKey && zone !== undefined)
    return `${NAME_IT}: ${inUtc}, and has used the zone of its session in the source`;
  if (isKey) return `${NAME_IT}: 'asIs' ${ifSame}`;
  const kept = zone === undefined ? "'asIs'" : "{ zone } with the full name of the source's zone";
  return `${NAME_IT}: ${converted}, ${IF_TRUE}; otherwise ${kept} ${ifSame}`;
}

const IF_TRUE = "if the server fills the column, or the source's driver uses its session's zone";

function adviseForShown({ isKey }: SourceColumn, serverZone: string | undefined): string {
  const other = isKey
    ? "otherwise change the target's type to timestamp"
    : isExact(serverZone)
      ? `otherwise { zone } with ${DRIVER_ZONE}`
      : 'otherwise a function, which gets the stored instant in UTC';
  return `${NAME_IT}: 'asIs' ${IF_TRUE}; ${other}`;
}

/** A server with the zone of its system tells only an abbreviation, such as CST or IST. */
function isExact(zone: string | undefined): boolean {
  return zone === undefined || ((FIXED_ZONE.test(zone) || zone.includes('/')) && isZone(zone));
}

/** Undefined for UTC. A zone such as that of London equals UTC in one season. */
function zoneOfProcess(): string | undefined {
  const isUtc = [0, 6].every((month) => new Date(2025, month).getTimezoneOffset() === 0);
  return isUtc ? undefined : (new Intl.DateTimeFormat().resolvedOptions().timeZone ?? 'not UTC');
}
