// Describes the code of a defined machine, so that a change can be named. A fingerprint is only a
// hint: a bundler changes the text of a function, and a helper function changes without it.
import { createHash } from 'node:crypto';
import type { CheckedDefinition } from '../definition/check-definition.ts';
import { copyFirstState, fieldsOf } from '../state/first-state.ts';

/** @internal */
export interface MachineCode {
  readonly version: number;
  /** The fingerprint of the first state. */
  readonly state: string;
  readonly commands: readonly (readonly [name: string, since: number, fingerprint: string])[];
  readonly timers?: readonly (readonly [name: string, fingerprint: string])[];
  /** The fingerprint of a message covers its retries, `done` and `failed`. */
  readonly outbox?: readonly (readonly [name: string, fingerprint: string])[];
  /** What `fieldsOf` says about the first state, unless that is long. */
  readonly fields?: readonly string[];
  /** The fingerprint of `migrate`. */
  readonly migration?: string;
  /** Members of 0.8.0 read it. */
  readonly transactional: true;
  readonly previous?: MachineCode | number;
}

const MAX_FIELDS = 64;

const COMMENTS = /\/\*[\s\S]*?\*\/|(?<=^|\s)\/\/.*/gm;

const OWN_TIMER = /(?<![.\w$])set(?:Timeout|Interval)(?=\()/;

const DATE_SETTER =
  /\.set(?:UTC)?(?:Time|(?:Full)?Year|Month|Date|Hours|Minutes|Seconds|Milliseconds)\(/;

/** Throws ERR_INVALID_OPTION for a first state that is not accepted. */
export function codeOf(definition: CheckedDefinition): MachineCode {
  const { commands, migrate, outbox, previous, timers, version } = definition;
  const first = copyFirstState(definition.state);
  const fields = fieldsOf(first.state);
  const printOf = (run: unknown) => fingerprintOf(sourceOf(run).replace(/\s+/g, ' '));
  const messages = [...outbox].map(([name, { attempts, delays, done, failed }]) => {
    const parts = [attempts, delays, done && printOf(done), failed && printOf(failed)];
    return [name, fingerprintOf(JSON.stringify(parts))] as const;
  });
  return {
    version,
    state: fingerprintOf(first.print),
    commands: [...commands].map(([name, { run, since }]) => [name, since, printOf(run)]),
    ...(timers.size > 0 && { timers: [...timers].map(([name, { run }]) => [name, printOf(run)]) }),
    ...(messages.length > 0 && { outbox: messages }),
    ...(fields.length <= MAX_FIELDS && { fields }),
    ...(migrate !== undefined && { migration: printOf(migrate) }),
    transactional: true,
    ...(previous && { previous: typeof previous === 'object' ? codeOf(previous) : previous }),
  };
}

/** Names a step whose text calls a setter of `Date`. */
export function findDateSetter(definition: CheckedDefinition): string | undefined {
  return stepsOf(definition).find(([, run]) => run && DATE_SETTER.test(sourceOf(run)))?.[0];
}

/** Returns a warning if a step does something that the log cannot repeat. */
export function findUnrepeatable(definition: CheckedDefinition): string | undefined {
  const found = stepsOf(definition).flatMap(([what, run]) => {
    const [call] = (run === undefined ? null : OWN_TIMER.exec(sourceOf(run))) ?? [];
    return call === undefined ? [] : [`${what} calls ${call}()`];
  });
  if (found.length === 0) return undefined;
  return (
    `defineMachine: ${found.join(', and ')}, whose callback runs outside the log, and is lost at ` +
    'a restart. Use context.after'
  );
}

function stepsOf(definition: CheckedDefinition): (readonly [what: string, run: unknown])[] {
  const { commands, outbox, timers } = definition;
  return [
    ...[...commands].map(([name, { run }]) => [`the command '${name}'`, run] as const),
    ...[...timers].map(([name, { run }]) => [`the timer '${name}'`, run] as const),
    ...[...outbox].flatMap(([name, message]) =>
      (['done', 'failed'] as const).map((how) => [`outbox.${name}.${how}`, message[how]] as const),
    ),
  ];
}

function sourceOf(run: unknown): string {
  return Function.prototype.toString.call(run).replace(COMMENTS, '');
}

function fingerprintOf(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex').slice(0, 12);
}
