// Finds the entries that an index leaves out, although their author probably expects them in it. A
// transaction cannot write such an entry, but an index may be built over stored ones. An entry
// whose first field is missing or null is left out on purpose.
import { shownKey } from '../../../encoding/msgpackr/index.ts';
import { HostMistakes, silentLogger } from '../../../host/index.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import { decodeKey } from './entry-codec.ts';
import { type FieldName, namesOf, writeField } from './field-reader.ts';
import { type IndexDefinition, type IndexedField, titleOf, titleOfField } from './index-options.ts';
import { indexScope, refusedWrite } from './index-scope.ts';
import { SortKey } from './sort-key.ts';

interface WatchedField {
  readonly field: IndexedField;
  readonly names: readonly FieldName[];
  /** For a name with dots: the nested field that it looks like. */
  readonly lookalike: readonly FieldName[] | undefined;
}

const SCRATCH = /* @__PURE__ */ new SortKey();
/** Outside a machine there is no logger, so the warning goes to the process. */
const OUTSIDE = /* @__PURE__ */ new HostMistakes(silentLogger);

export class SkippedEntries {
  readonly #definition: IndexDefinition;
  readonly #watched: readonly WatchedField[];
  /** Once a mistake was found, later entries cost nothing. */
  #hasFound = false;
  #warning: string | undefined;

  constructor(definition: IndexDefinition) {
    this.#definition = definition;
    this.#watched = definition[1].map(watch);
  }

  /** Looks at an entry that the index has left out. */
  note(entry: Buffer, start: number): void {
    if (this.#hasFound) return;
    this.#warning = this.#describe(entry, start, 'leaves out');
    this.#hasFound = this.#warning !== undefined;
  }

  refuse(entry: Buffer): void {
    const message = this.#describe(entry, 0, 'cannot hold');
    if (message !== undefined) throw refusedWrite(invalidArgument(message));
  }

  /** Logs the mistake, if one was found. After a restore, the next write logs it. */
  report(): void {
    if (this.#warning === undefined) return;
    (indexScope() ?? OUTSIDE).warn(`skipped ${JSON.stringify(this.#definition)}`, this.#warning);
    this.#warning = undefined;
  }

  #describe(entry: Buffer, start: number, verb: string): string | undefined {
    const [name, , isUnique] = this.#definition;
    for (const field of this.#watched) {
      const mistake = mistakeIn(entry, start, field);
      if (mistake === undefined) continue;
      const effect = isUnique ? ' and does not check it for duplicates' : '';
      const key = shownKey(decodeKey(entry, start));
      return `LargeMap: ${titleOf(name)} ${verb} the entry ${key}${effect}, ${mistake}`;
    }
    return undefined;
  }
}

function watch(field: IndexedField): WatchedField {
  const names = namesOf(field);
  const split = titleOfField(field).split('.');
  return { field, names, lookalike: split.length > names.length ? namesOf(split) : undefined };
}

function mistakeIn(
  entry: Buffer,
  start: number,
  { field, lookalike, names }: WatchedField,
): string | undefined {
  const read = (path: readonly FieldName[]) => writeField(SCRATCH.reset(), entry, start, path);
  const result = read(names);
  if (result === 'unordered') {
    return (
      `because its field ${titleOfField(field)} holds a list, bytes or another object without an ` +
      'order. Index a string, number, bigint, boolean or Date instead'
    );
  }
  const asNested = result === 'missing' && lookalike !== undefined ? read(lookalike) : 'missing';
  if (result === 'unreachable' || asNested === 'unreachable') {
    return (
      `because the path ${titleOfField(field)} leads through a list, a Set or a Map. An index ` +
      'cannot look into those, so keep their items in a LargeMap of their own'
    );
  }
  if (lookalike === undefined || asNested === 'missing') return;
  return (
    `because a dot in ${shownKey(titleOfField(field))} is part of a name. For the nested field, ` +
    `replace the index by one with fields: ${JSON.stringify([lookalike.map(({ text }) => text)])}`
  );
}
