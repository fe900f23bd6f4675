// Durations as people type them.
import { wrongArgument } from './check-arguments.ts';

const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
const MAX_MS = 366 * 86_400_000;

/** Returns ms. A bare number counts seconds, as in etcd and Redis. Throws ERR_INVALID_OPTION. */
export function parseDuration(name: string, text: string): number {
  const [, count, unit = 's'] = /^(\d{1,12}(?:\.\d{1,9})?)(ms|s|m|h|d)?$/.exec(text) ?? [];
  const ms = Math.round(Number(count) * (UNITS_MS[unit] ?? 0));
  if (ms >= 1 && ms <= MAX_MS) return ms;
  throw wrongArgument(
    name,
    text,
    'seconds, or a time such as 500ms, 30s, 15m, 12h or 7d, up to 366d',
  );
}
