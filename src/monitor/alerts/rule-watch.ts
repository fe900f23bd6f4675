// Evaluates one rule for each of its subjects: every member, peer or task has its own alert.
import { printable } from '../../errors.ts';
import type { ClockPair } from '../clock-pair.ts';
import type { AlertRule } from './alert-rule.ts';
import {
  type AlertPhase,
  type AlertState,
  calmAlert,
  isActive,
  isCoolingDown,
  nextAlert,
} from './next-alert.ts';
import { ReadingWindow } from './reading-window.ts';

/** An alert that is firing, or has resolved. */
export interface Alert {
  readonly rule: AlertRule;
  /**
   * The subject, such as a member or a task; undefined if the reading has none. Control characters
   * are escaped, so it is safe to put into a notification.
   */
  readonly of: string | undefined;
  /** The last reading, or the aggregate for `over`. Undefined if it is missing. */
  readonly value: number | undefined;
  /** When it fired, in ms since 1970. */
  readonly firedAt: number;
  /** When it resolved. Undefined while the alert is active. */
  readonly resolvedAt: number | undefined;
}

/** An alert that has resolved, or for which a notification is due. */
export interface AlertChange {
  readonly alert: Alert;
  readonly isTold: boolean;
}

/** A rule with its current readings. */
export interface RuleReport {
  readonly rule: AlertRule;
  readonly readings: readonly RuleReading[];
}

/** The current reading of a rule for one subject. */
export interface RuleReading {
  readonly of: string | undefined;
  /** As in an `Alert`. */
  readonly value: number | undefined;
  readonly phase: AlertPhase;
}

/** The readings of one metric, by subject. */
export type ReadingsOf = ReadonlyMap<string | undefined, number | 'gone'>;

interface WatchedSubject {
  /** The subject's name, as alerts show it. */
  readonly of: string | undefined;
  state: AlertState;
  readonly window: ReadingWindow | undefined;
  alert: Alert | undefined;
  value: number | undefined;
}

export class RuleWatch {
  readonly rule: AlertRule;
  readonly #watched = new Map<string | undefined, WatchedSubject>();

  constructor(rule: AlertRule) {
    this.rule = rule;
  }

  active(): readonly Alert[] {
    return [...this.#watched.values()].flatMap(({ alert }) => alert ?? []);
  }

  report(): RuleReport {
    const readings = [...this.#watched].map(([of, { state, value }]) => {
      return { of, value, phase: state.phase };
    });
    return { rule: this.rule, readings };
  }

  check(readings: ReadingsOf, moment: ClockPair): readonly AlertChange[] {
    const known = new Set([...this.#watched.keys(), ...readings.keys()]);
    // Without any reading, the subject is unknown.
    if (known.size === 0 && this.rule.missing === 'fire') known.add(undefined);
    return [...known].flatMap((of) => {
      const isReplaced = of === undefined && !readings.has(of) && readings.size > 0;
      // In a window, NaN would spoil the result for all readings around it.
      const reading = Number.isNaN(readings.get(of)) ? undefined : readings.get(of);
      return this.#checkOne(of, isReplaced ? 'gone' : reading, moment) ?? [];
    });
  }

  #checkOne(
    of: string | undefined,
    reading: number | 'gone' | undefined,
    { nowMs, wallMs }: ClockPair,
  ): AlertChange | undefined {
    const { rule } = this;
    const watched = this.#watched.get(of) ?? createWatched(rule, of);
    this.#watched.set(of, watched);
    const { alert: before, window } = watched;
    const value = window === undefined ? reading : summarise(window, reading, nowMs);
    // A window needs several readings, so the first one must not count as missing.
    if (value === undefined && reading !== undefined) return undefined;
    const { state, tell } = nextAlert(watched.state, value, nowMs);
    watched.state = state;
    watched.value = value === 'gone' ? undefined : value;
    if (isOver(watched, reading, nowMs)) this.#watched.delete(of);
    const firedAt = before?.firedAt ?? wallMs;
    const now = {
      rule,
      of: watched.of,
      value: watched.value,
      firedAt,
    };
    if (isActive(state)) {
      watched.alert = { ...now, resolvedAt: undefined };
      return tell && { alert: watched.alert, isTold: true };
    }
    watched.alert = undefined;
    return before && { alert: { ...now, resolvedAt: wallMs }, isTold: tell !== undefined };
  }
}

function createWatched(rule: AlertRule, subject: string | undefined): WatchedSubject {
  const of = subject === undefined ? subject : printable(String(subject));
  const window = rule.over && new ReadingWindow(rule.over);
  return { of, state: calmAlert(rule), window, alert: undefined, value: undefined };
}

function summarise(
  window: ReadingWindow,
  reading: number | 'gone' | undefined,
  nowMs: number,
): number | 'gone' | undefined {
  if (typeof reading !== 'number') return reading;
  window.add(reading, nowMs);
  return window.result(nowMs);
}

/** Tasks and peers come and go, so a calm subject without readings is forgotten. */
function isOver(
  { state, window }: WatchedSubject,
  reading: number | 'gone' | undefined,
  nowMs: number,
) {
  if (state.phase !== 'calm' || typeof reading === 'number' || isCoolingDown(state, nowMs)) {
    return false;
  }
  return reading === 'gone' || window?.result(nowMs) === undefined;
}
