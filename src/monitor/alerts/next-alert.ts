// The state machine of one alert: when it fires, when it resolves, and when to notify. It is a pure
// function, so rules can be tested on recorded readings.
import type { AlertRule, Comparison } from './alert-rule.ts';

/**
 * The phase of an alert.
 *
 * - `pending`: the condition is true, but not for long enough.
 * - `clearing`: the alert is active, and its condition is false, but not for long enough.
 */
export type AlertPhase = 'calm' | 'pending' | 'firing' | 'clearing';

/** The state of one alert, as `nextAlert` receives and returns it. */
export interface AlertState {
  readonly rule: AlertRule;
  readonly phase: AlertPhase;
  /** When the phase began. */
  readonly sinceMs: number;
  /** Whether a notification was issued for the active alert. */
  readonly isTold: boolean;
  /** When the last notification that the alert fires was issued. */
  readonly toldMs: number | undefined;
}

/** The result of `nextAlert`. */
export interface AlertStep {
  readonly state: AlertState;
  /** The notification to issue now, if any. */
  readonly tell?: 'alert' | 'resolved';
}

const COOLDOWN_MS = 300_000;

/** Returns the initial state of an alert. */
export function calmAlert(rule: AlertRule): AlertState {
  return { rule, phase: 'calm', sinceMs: 0, isTold: false, toldMs: undefined };
}

export function isActive({ phase }: AlertState): boolean {
  return phase === 'firing' || phase === 'clearing';
}

/** True during the cooldown, in which no new notification is issued. */
export function isCoolingDown({ rule, toldMs }: AlertState, nowMs: number): boolean {
  return toldMs !== undefined && nowMs - toldMs < (rule.cooldownMs ?? COOLDOWN_MS);
}

/**
 * Advances an alert by one reading. `reading` is undefined if it is missing, and `'gone'` if its
 * subject no longer exists.
 */
export function nextAlert(
  before: AlertState,
  reading: number | 'gone' | undefined,
  nowMs: number,
): AlertStep {
  const phase = nextPhase(before, reading, nowMs);
  const state = phase === before.phase ? before : { ...before, phase, sinceMs: nowMs };
  if (!isActive(state)) {
    if (!state.isTold) return { state };
    return { state: { ...state, isTold: false }, tell: 'resolved' };
  }
  if (phase !== 'firing' || state.isTold || isCoolingDown(state, nowMs)) return { state };
  return { state: { ...state, isTold: true, toldMs: nowMs }, tell: 'alert' };
}

function nextPhase(
  { phase, rule, sinceMs }: AlertState,
  reading: number | 'gone' | undefined,
  nowMs: number,
): AlertPhase {
  if (reading === 'gone') return 'calm';
  const isMissing = reading === undefined || Number.isNaN(reading);
  if (isMissing && rule.missing !== 'fire') return phase;
  const { clear = rule.threshold, holdMs = 0, keepMs = 0, threshold, when } = rule;
  if (phase === 'calm' || phase === 'pending') {
    if (!isMissing && !compare(reading, when, threshold)) return 'calm';
    const forMs = phase === 'pending' ? nowMs - sinceMs : 0;
    return forMs >= holdMs ? 'firing' : 'pending';
  }
  if (isMissing || compare(reading, when, clear)) return 'firing';
  const forMs = phase === 'clearing' ? nowMs - sinceMs : 0;
  return forMs >= keepMs ? 'calm' : 'clearing';
}

function compare(value: number, when: Comparison, limit: number): boolean {
  switch (when) {
    case '>':
      return value > limit;
    case '>=':
      return value >= limit;
    case '<':
      return value < limit;
    case '<=':
      return value <= limit;
    default:
      return when satisfies never;
  }
}
