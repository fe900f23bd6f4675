// A planted bug as data: what it does, where it was published, and the text that it changes.

export interface Edit {
  readonly file: string;
  /** The text must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

export interface Mutant {
  readonly name: string;
  /** What goes wrong, in one sentence. */
  readonly bug: string;
  /**
   * Where such a bug was published: an issue, a report, or the rule of the paper that it breaks.
   */
  readonly source: string;
  readonly edits: readonly Edit[];
  /** The profile of `sim -- swarm` that must find the bug, instead of the usual layers. */
  readonly profile?: string;
}

/** The text after the edit. Throws when the edit does not apply exactly once. */
export function edited(text: string, { file, find, replace }: Edit, name: string): string {
  const first = text.indexOf(find);
  if (find === '' || first === -1) {
    throw new Error(`${name} no longer applies: ${file} does not contain ${JSON.stringify(find)}`);
  }
  if (text.includes(find, first + 1)) {
    throw new Error(`${name} no longer applies: ${file} contains ${JSON.stringify(find)} twice`);
  }
  return text.slice(0, first) + replace + text.slice(first + find.length);
}

/** A bug of a single edit, in short. */
export type Row = readonly [name: string, bug: string, file: string, find: string, replace: string];

export function fromRows(source: string, rows: readonly Row[]): readonly Mutant[] {
  return rows.map(([name, bug, file, find, replace]) => {
    return { name, bug, source, edits: [{ file, find, replace }] };
  });
}

/** Bugs that this profile of `sim -- swarm` must find. */
export function forProfile(profile: string, mutants: readonly Mutant[]): readonly Mutant[] {
  return mutants.map((mutant) => ({ ...mutant, profile }));
}
