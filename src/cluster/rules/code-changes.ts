// Compares two releases of one of the host's own machines: that which has written a folder and that
// which opens it, or those of two members.

/** The code of a defined machine, by fingerprints. */
export interface CodePrints {
  readonly version: number;
  readonly state: string;
  readonly commands: readonly (readonly [name: string, since: number, fingerprint: string])[];
}

export interface CodeChanges {
  /** The commands whose text differs under the same version. */
  readonly edited: readonly string[];
  /** Each change that needed a new version, or is never allowed, as a phrase. */
  readonly phrases: readonly string[];
}

export function findCodeChanges(one: CodePrints, other: CodePrints): CodeChanges {
  const printsOf = ({ commands }: CodePrints) =>
    new Map(commands.map(([name, , print]) => [name, print]));
  const [ones, others] = [printsOf(one), printsOf(other)];
  const isEdited = (name: string) => others.has(name) && others.get(name) !== ones.get(name);
  const edited = one.version === other.version ? [...ones.keys()].filter(isEdited) : [];
  const common = Math.min(one.version, other.version);
  const unmatched = [...one.commands, ...other.commands].filter(
    ([name, since]) => since <= common && !(ones.has(name) && others.has(name)),
  );
  const phrases = [
    ...(one.state === other.state ? [] : ['its first state differs']),
    ...edited.map((name) => `its command '${name}' differs`),
    ...unmatched.map(([name]) => `its command '${name}' was added or removed`),
  ];
  return { edited, phrases };
}

/** True if the later code has none of the earlier commands, so it is another program's. */
export function isOtherMachine(earlier: CodePrints, later: CodePrints): boolean {
  const isKept = ([name]: CodePrints['commands'][number]) =>
    later.commands.some(([own]) => own === name);
  return earlier.commands.length > 0 && !earlier.commands.some(isKept);
}

export function areCodePrints(given: unknown): given is CodePrints {
  const { commands, state, version } = (given ?? {}) as Partial<CodePrints>;
  const isCommand = (each: unknown) =>
    Array.isArray(each) && typeof each[0] === 'string' && typeof each[1] === 'number';
  const hasHead = typeof state === 'string' && typeof version === 'number';
  return hasHead && Array.isArray(commands) && commands.every(isCommand);
}
