// Decides what it means that a stored index differs from its declaration.
//
// The problem: either somebody has edited the declaration, or a command has redefined the index.
// The first must replace the stored index, and the second must not.
//
// The rule: the machine stores the declaration that a leader last had for each index, in the entry
// that changes that index. A declaration that differs from that record was edited. Data from before
// such records says nothing, so its index stays and is marked as doubtful.
import {
  type IndexDefinition,
  isSameIndex,
  withUnique,
} from '../../values/large-map/index-options.ts';
import type { DeclaredIndex } from './state-gaps.ts';

export type IndexVerdict =
  'missing' | 'equal' | 'lacks-unique' | 'edited' | 'redefined' | 'doubtful';

/** The stored form is a list of these, as JSON. */
type DeclarationRecord = readonly [
  field: string | null,
  index: IndexDefinition,
  removesUnique: boolean,
  isDoubtful: boolean,
];

export class IndexDeclarations {
  readonly text: string | undefined;
  readonly #records: readonly DeclarationRecord[];

  constructor(text?: string) {
    this.text = text;
    this.#records = JSON.parse(text ?? '[]');
  }

  /** Without `unique: false`, a stored index stays unique, so that a rollback keeps that. */
  verdictOn(declared: DeclaredIndex, found: IndexDefinition | undefined): IndexVerdict {
    if (found === undefined) return 'missing';
    const { index, removesUnique } = declared;
    const [, , isUnique, nulls] = index;
    if (hasSameOrder(found, index) && !(removesUnique && found[2])) {
      return isUnique && !found[2] ? 'lacks-unique' : 'equal';
    }
    // No build from before the records could declare `nulls`.
    if (this.text === undefined) return nulls === undefined ? 'doubtful' : 'edited';
    if (this.has(declared, 'doubtful')) return 'doubtful';
    return this.has(declared, 'redefined') ? 'redefined' : 'edited';
  }

  /** The order by key has no options, and so needs no record. */
  has(declared: DeclaredIndex, verdict: IndexVerdict): boolean {
    if (declared.index[0] === null) return true;
    const found = this.#records.find((record) => isAbout(record, declared));
    return JSON.stringify(found) === JSON.stringify(recordOf(declared, verdict));
  }

  /** Returns the text with these declarations, or undefined if they change nothing. */
  with(all: readonly (DeclaredIndex & { readonly verdict: IndexVerdict })[]): string | undefined {
    const changed = all.filter((each) => !this.has(each, each.verdict));
    if (changed.length === 0) return undefined;
    const kept = this.#records.filter((record) => !changed.some((each) => isAbout(record, each)));
    return JSON.stringify([...kept, ...changed.map((each) => recordOf(each, each.verdict))]);
  }
}

/** True if the two differ at most in `unique`. */
export function hasSameOrder(found: IndexDefinition | undefined, index: IndexDefinition): boolean {
  return found !== undefined && isSameIndex(found, withUnique(index, found[2]));
}

function recordOf(
  { field, index, removesUnique }: DeclaredIndex,
  verdict: IndexVerdict,
): DeclarationRecord {
  return [field, index, removesUnique, verdict === 'doubtful'];
}

function isAbout([field, [name]]: DeclarationRecord, declared: DeclaredIndex): boolean {
  return field === declared.field && name === declared.index[0];
}
