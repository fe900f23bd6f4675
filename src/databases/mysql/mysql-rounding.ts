// Rounds a value as a column of MariaDB or MySQL would, for streams that still round.
import { momentIn, numberIn } from '../shared/key-spellings.ts';
import { roundDecimal } from '../sink/rounding.ts';
import { sizesOf } from './mysql-catalog.ts';
import type { MysqlStoredColumn } from './mysql-schema.ts';

export function roundValue(column: MysqlStoredColumn, text: string): string {
  const { limits, type } = column;
  const [digits = 0, scale] = sizesOf(column);
  if (type === 'decimal' || type.endsWith('int')) return roundDecimal(text, scale ?? 0);
  if (type === 'float' || type === 'double') {
    const number = Number(numberIn(text));
    const rounded = scale === undefined ? number : Number(number.toFixed(scale));
    return String(type === 'float' ? Math.fround(rounded) : rounded);
  }
  // MariaDB cuts the fraction of a second off, and MySQL rounds it.
  const roundClock = (clock: string, fraction: string) => {
    const carry = !limits.isMariadb && fraction.charAt(digits) >= '5' ? 1 : 0;
    const units = Number(`0${fraction.padEnd(digits, '0').slice(0, digits)}`) + carry;
    const [hours = 0, minutes = 0, seconds = 0] = clock.split(':').map(Number);
    const total = hours * 3600 + minutes * 60 + seconds + Math.floor(units / 10 ** digits);
    return { total, fraction: String(units % 10 ** digits).padStart(digits, '0') };
  };
  if (type === 'time') {
    const [, sign, clock, fraction = ''] = /^(-?)(\d+:\d\d:\d\d)\.(\d+)$/.exec(text) ?? [];
    if (clock === undefined) return text;
    const { fraction: rest, total } = roundClock(clock, fraction);
    const hours = String(Math.floor(total / 3600)).padStart(2, '0');
    return `${sign}${hours}${new Date(total * 1000).toISOString().slice(13, 19)}.${rest}`;
  }
  const moment = /^(date|timestamp)/.test(type) ? momentIn(text) : undefined;
  if (moment === undefined) return text;
  if (type === 'date') return moment.date;
  const { fraction, total } = roundClock(moment.time, moment.fraction);
  const utc: string | null = new Date(Date.parse(moment.date) + total * 1000).toJSON();
  return utc === null ? text : `${utc.slice(0, 19)}.${fraction}`;
}
