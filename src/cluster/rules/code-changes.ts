// Compares two releases of a custom machine: that which has written a folder and that
// which opens it, or those of two members.

/** The code of a defined machine, by fingerprints. */
export interface CodePrints {
  readonly version: number;
  readonly state: string;
  readonly commands: readonly (readonly [name: string, since: number, fingerprint: string])[];
  readonly timers?: readonly (readonly [name: string, fingerprint: string])[];
  /** Earlier releases have none of the rest. */
  readonly outbox?: readonly (readonly [name: string, fingerprint: string])[];
  /** The fields of the initial state, if they are few. */
  readonly fields?: readonly string[];
  readonly migration?: string;
  readonly transactional?: true;
  readonly previous?: CodePrints | number | 'self';
}

export interface CodeChanges {
  /** The commands and timers whose text differs under the same version, as `callLabel` has them. */
  readonly edited: readonly string[];
  /** Each change that needed a new version, or is never allowed, as a phrase. */
  readonly phrases: readonly string[];
}

/** What the log calls a command, a timer or a message. They may have the same name. */
export function callLabel(kind: 'command' | 'timer' | 'message', name: string): string {
  // The library's own calls have no name, and only those of the outbox run the user's code.
  if (name === '') return 'call of its outbox';
  return `${kind} '${kind === 'message' ? name.replace(/\.(?:done|failed)$/, '') : name}'`;
}

/** The definition that runs this version. */
export function printsFor(code: CodePrints, version: number): CodePrints {
  const { previous } = code;
  const isEarlier = typeof previous === 'object' && version < code.version;
  return isEarlier ? printsFor(previous, version) : code;
}

/** True if this code runs the version with a definition that was written for a later one. */
export function isStandInFor(code: CodePrints, version: number): boolean {
  const running = printsFor(code, version);
  return version < running.version && running.previous !== 'self';
}

export function isDeletedIn(code: CodePrints, version: number): boolean {
  const { previous } = printsFor(code, version);
  return typeof previous === 'number' && version <= previous;
}

/** False for a deleted version, whose mode only the log knows. */
export function isTransactionalIn(code: CodePrints, version: number): boolean {
  return printsFor(code, version).transactional === true && !isDeletedIn(code, version);
}

/** Stands for the commands and timers that run this version. */
export function textOf(code: CodePrints, version: number): string {
  return [...printsOf(printsFor(code, version))].map(String).sort().join();
}

/** Stands for the `migrate` that leads to this version. Empty if the code has none. */
export function migrationTo(code: CodePrints, version: number): string {
  const running = printsFor(code, version);
  return running.version === version ? (running.migration ?? '') : '';
}

/**
 * The transactional version that starts after the active one. None is skipped, so that each
 * migration is checked by its own constraints. Only a new machine begins at the common version.
 */
export function nextVersionIn(code: CodePrints, active: number, common: number): number {
  if (active === 0 || active >= common) return common;
  const { transactional, version } = printsFor(code, active + 1);
  if (version <= active || version >= common) return common;
  return transactional ? version : nextVersionIn(code, version, common);
}

/**
 * True if the `migrate` that leads to the active version was added or edited. Another bundler
 * changes the text of most functions, so a change to most of them says nothing.
 */
export function isMigrationEdited(earlier: CodePrints, later: CodePrints, active: number): boolean {
  const [before, after] = [migrationTo(earlier, active), migrationTo(later, active)];
  if (after === '' || after === before) return false;
  if (before === '') return typeof printsFor(earlier, active).previous === 'object';
  const areEqual = [active - 1, active].flatMap((version) => {
    const now = printsOf(printsFor(later, version));
    const kept = [...printsOf(printsFor(earlier, version))].filter(([label]) => now.has(label));
    return kept.map(([label, print]) => now.get(label) === print);
  });
  return 2 * areEqual.filter(Boolean).length >= areEqual.length;
}

/** The names of the commands in all of its definitions. */
export function commandsIn({ commands, previous }: CodePrints): readonly string[] {
  const earlier = typeof previous === 'object' ? commandsIn(previous) : [];
  return [...new Set([...commands.map(([name]) => name), ...earlier])];
}

/**
 * Says why the later code needs a migration from the active version, if nothing in that code
 * could bring an old state along.
 */
export function findLostMigration(
  earlier: CodePrints,
  later: CodePrints,
  activeVersion: number,
): string | undefined {
  const [before, after] = [printsFor(earlier, activeVersion), printsFor(later, activeVersion)];
  if (after.version <= activeVersion || after.previous !== undefined || after.migration)
    return undefined;
  const { fields } = before;
  // A migration that changes a unit adds no field.
  const next = printsFor(earlier, activeVersion + 1);
  const hadMigration =
    next.version > activeVersion && next.migration && typeof next.previous === 'object';
  const dropped = hadMigration ? `the version ${next.version} that had a migration` : undefined;
  if (fields === undefined || after.fields === undefined) {
    return before.state === after.state ? dropped : 'another initial state';
  }
  const added = after.fields.filter((field) => !fields.includes(field));
  return added.length === 0 ? dropped : `an initial state with ${added.join(', ')}`;
}

export function findCodeChanges(first: CodePrints, second: CodePrints): CodeChanges {
  const common = Math.min(first.version, second.version);
  const [one, other] = [printsFor(first, common), printsFor(second, common)];
  if (isDeletedIn(one, common) || isDeletedIn(other, common)) return { edited: [], phrases: [] };
  // A transactional version may be edited at any time.
  if (one.transactional || other.transactional) return { edited: [], phrases: [] };
  const ones = printsOf(one);
  const others = printsOf(other);
  const isSameVersion = one.version === other.version;
  const isEdited = (label: string) => others.has(label) && others.get(label) !== ones.get(label);
  const edited = isSameVersion ? [...ones.keys()].filter(isEdited) : [];
  const commands = [...one.commands, ...other.commands].filter(([, since]) => since <= common);
  const timers = isSameVersion ? [...(one.timers ?? []), ...(other.timers ?? [])] : [];
  const messages = isSameVersion ? [...(one.outbox ?? []), ...(other.outbox ?? [])] : [];
  const unmatched = [
    ...commands.map(([name]) => callLabel('command', name)),
    ...timers.map(([name]) => callLabel('timer', name)),
    ...messages.map(([name]) => callLabel('message', name)),
  ].filter((label) => !(ones.has(label) && others.has(label)));
  const phrases = [
    ...(one.state === other.state ? [] : ['its initial state differs']),
    ...edited.map((label) => `its ${label} differs`),
    ...unmatched.map((label) => `its ${label} was added or removed`),
  ];
  return { edited, phrases };
}

function printsOf({ commands, outbox = [], timers = [] }: CodePrints): ReadonlyMap<string, string> {
  return new Map([
    ...commands.map(([name, , print]) => [callLabel('command', name), print] as const),
    ...timers.map(([name, print]) => [callLabel('timer', name), print] as const),
    ...outbox.map(([name, print]) => [callLabel('message', name), print] as const),
  ]);
}

/** True if the later code has none of the earlier commands, so it is another program's. */
export function isOtherMachine(earlier: CodePrints, later: CodePrints): boolean {
  // A transactional machine may change all its commands, so a field identifies it too. A state that
  // is itself a table lists only its class, in brackets.
  const isShared = (field: string) => !field.startsWith('[') && later.fields?.includes(field);
  if (earlier.transactional && earlier.fields?.some(isShared)) return false;
  const kept = commandsIn(later);
  const isKept = ([name]: CodePrints['commands'][number]) => kept.includes(name);
  return earlier.commands.length > 0 && !earlier.commands.some(isKept);
}

export function areCodePrints(given: unknown): given is CodePrints {
  const prints = (given ?? {}) as Partial<CodePrints>;
  const { commands, fields = [], outbox = [], previous, state, timers = [], version } = prints;
  if (!Array.isArray(fields) || (typeof previous === 'object' && !areCodePrints(previous))) {
    return false;
  }
  const isCommand = (each: unknown) =>
    Array.isArray(each) && typeof each[0] === 'string' && typeof each[1] === 'number';
  const hasHead = typeof state === 'string' && typeof version === 'number';
  const hasLists = [timers, outbox].every(
    (list) => Array.isArray(list) && list.every(Array.isArray),
  );
  return hasHead && hasLists && Array.isArray(commands) && commands.every(isCommand);
}
