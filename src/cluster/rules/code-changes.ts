// Compares two releases of a custom machine: that which has written a folder and that
// which opens it, or those of two members.

/** The code of a defined machine, by fingerprints. */
export interface CodePrints {
  readonly version: number;
  readonly state: string;
  readonly commands: readonly (readonly [name: string, since: number, fingerprint: string])[];
  readonly timers?: readonly (readonly [name: string, fingerprint: string])[];
}

export interface CodeChanges {
  /** The commands and timers whose text differs under the same version, as `callLabel` has them. */
  readonly edited: readonly string[];
  /** Each change that needed a new version, or is never allowed, as a phrase. */
  readonly phrases: readonly string[];
}

/** What messages call a command or a timer. The two may have the same name. */
export function callLabel(kind: 'command' | 'timer', name: string): string {
  return `${kind} '${name}'`;
}

export function findCodeChanges(one: CodePrints, other: CodePrints): CodeChanges {
  const ones = printsOf(one);
  const others = printsOf(other);
  const isSameVersion = one.version === other.version;
  const isEdited = (label: string) => others.has(label) && others.get(label) !== ones.get(label);
  const edited = isSameVersion ? [...ones.keys()].filter(isEdited) : [];
  const common = Math.min(one.version, other.version);
  const commands = [...one.commands, ...other.commands].filter(([, since]) => since <= common);
  const timers = isSameVersion ? [...(one.timers ?? []), ...(other.timers ?? [])] : [];
  const unmatched = [
    ...commands.map(([name]) => callLabel('command', name)),
    ...timers.map(([name]) => callLabel('timer', name)),
  ].filter((label) => !(ones.has(label) && others.has(label)));
  const phrases = [
    ...(one.state === other.state ? [] : ['its first state differs']),
    ...edited.map((label) => `its ${label} differs`),
    ...unmatched.map((label) => `its ${label} was added or removed`),
  ];
  return { edited, phrases };
}

function printsOf({ commands, timers = [] }: CodePrints): ReadonlyMap<string, string> {
  return new Map([
    ...commands.map(([name, , print]) => [callLabel('command', name), print] as const),
    ...timers.map(([name, print]) => [callLabel('timer', name), print] as const),
  ]);
}

/** True if the later code has none of the earlier commands, so it is another program's. */
export function isOtherMachine(earlier: CodePrints, later: CodePrints): boolean {
  const isKept = ([name]: CodePrints['commands'][number]) =>
    later.commands.some(([own]) => own === name);
  return earlier.commands.length > 0 && !earlier.commands.some(isKept);
}

export function areCodePrints(given: unknown): given is CodePrints {
  const { commands, state, timers = [], version } = (given ?? {}) as Partial<CodePrints>;
  const isCommand = (each: unknown) =>
    Array.isArray(each) && typeof each[0] === 'string' && typeof each[1] === 'number';
  const hasHead = typeof state === 'string' && typeof version === 'number';
  const hasTimers = Array.isArray(timers) && timers.every(Array.isArray);
  return hasHead && hasTimers && Array.isArray(commands) && commands.every(isCommand);
}
