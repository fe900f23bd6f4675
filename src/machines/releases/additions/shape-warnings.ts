// Words the differences between `state` and the stored state that no leader is going to remove.
import { propertyStep } from '../../../encoding/msgpackr/index.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { pathOfTable, tableShapeOf } from '../../recorder/shapes.ts';
import type { AdditionObstacle } from './addition.ts';
import { hasSameOrder } from './index-declarations.ts';
import {
  type DeclaredState,
  fieldsOnlyIn,
  indexesIn,
  titleOfIndex,
  valueIn,
} from './state-gaps.ts';

const MAX_WARNINGS = 16;
const MIGRATE = 'To change the stored state, write a new version with previous and migrate';
const DECLARE =
  'If you no longer need that field, declare it as undefined in state. Otherwise the next new ' +
  'field may look like a rename, and is then not created';
const SET = 'Set it with a command. If it is optional, declare it as undefined';
const DROP = 'To drop it, declare it as null';

export function shapeWarnings(declared: DeclaredState, stored: unknown): readonly string[] {
  return [...keptParts(declared, stored)].slice(0, MAX_WARNINGS);
}

/** The tables that a machine declares, and no leader can create without replacing data. */
export function* shapeConflicts(
  declared: DeclaredState,
  stored: unknown,
): Generator<AdditionObstacle> {
  for (const { field, found, wanted } of storedFields(declared, stored)) {
    if (!isOtherContainer(wanted, found)) continue;
    const subject = pathOfTable(field);
    yield { reason: 'failed', subject, message: otherKind(subject, wanted, found) };
  }
}

export function deletedField(field: string): AdditionObstacle {
  const subject = pathOfTable(field);
  const message =
    `${subject} is declared, but is not created, because a command may have deleted it under an ` +
    'earlier release of coxswain. Declare it as undefined in state, or set it with a command';
  return { reason: 'failed', subject, message };
}

function* keptParts(declared: DeclaredState, stored: unknown): Generator<string> {
  const kept = (title: string) => `${title} is stored, but not declared, and is kept`;
  const named = [...declared.indexes, ...declared.dropped];
  for (const { field, found, wanted } of storedFields(declared, stored)) {
    if (kindOf(wanted) !== kindOf(found) && !isOtherContainer(wanted, found)) {
      yield otherKind(pathOfTable(field), wanted, found);
    }
    for (const key of field === null ? [] : fieldsOnlyIn(wanted, found)) {
      yield `${pathOfTable(field)}${propertyStep(key)} is declared, but not stored. ${SET}`;
    }
    for (const index of indexesIn(stored, field)) {
      const [name, , isUnique] = index;
      const title = titleOfIndex(field, index);
      const own = named.find((each) => each.field === field && each.index[0] === name);
      if (own === undefined) yield `${kept(title)}. ${name === null ? MIGRATE : DROP}`;
      else if (isUnique && !own.index[2] && !own.removesUnique && hasSameOrder(index, own.index)) {
        yield `${kept(`the uniqueness of ${title}`)}. To remove it, declare unique: false`;
      }
    }
  }
  for (const field of fieldsOnlyIn(stored, declared.state)) {
    yield `${kept(pathOfTable(field))}. ${DECLARE}`;
  }
}

/** Any field may be null. */
function* storedFields(declared: DeclaredState, stored: unknown) {
  for (const field of [null, ...declared.fields]) {
    const [wanted, found] = [valueIn(declared.state, field), valueIn(stored, field)];
    if (field !== null && declared.isMissing(stored, field)) continue;
    if (wanted !== null && found !== null) yield { field, wanted, found };
  }
}

/**
 * Commands may store any value of a union type, such as a text, an object or a list of those. So a
 * difference is taken for an edit of `state` only between containers, and if one has keyed rows.
 */
function isOtherContainer(wanted: unknown, found: unknown): boolean {
  const both = [wanted, found];
  return (
    kindOf(wanted) !== kindOf(found) &&
    both.every((value) => tableShapeOf(value) !== undefined || isPlainObject(value)) &&
    both.some((value) => tableShapeOf(value) !== undefined && !Array.isArray(value))
  );
}

function otherKind(path: string, wanted: unknown, found: unknown): string {
  return `${path} is declared as ${kindOf(wanted)}, but stored as ${kindOf(found)}. ${MIGRATE}`;
}

function kindOf(value: unknown): string {
  return tableShapeOf(value) ?? typeof value;
}
