// The errors of the recorder. Each refusal names a path in the state, and a remedy.
import { CoxswainError } from '../../errors.ts';
import { refusedWrite } from '../values/large-map/index-scope.ts';

/** The recorder has refused something, and the state is unchanged. */
export class RowError extends CoxswainError {
  constructor(
    message: string,
    code: 'ERR_COMMAND_ENCODING' | 'ERR_COMMAND_TOO_LARGE' = 'ERR_COMMAND_ENCODING',
  ) {
    super(code, message, { outcome: 'not-applied' });
  }
}

/** An unexpected error has interrupted a write or an undo, so the state may be damaged. */
export class StateDamaged extends Error {
  override readonly name = 'StateDamaged';

  constructor(cause: unknown) {
    super(`a write to the state was interrupted: ${String(cause)}`, { cause });
  }
}

/** The limit of msgpackr's codec, and far below the depth at which a copy overflows the stack. */
export const MAX_DEPTH = 500;

// These texts follow a path.
export const USE_PLAIN_DATA: string =
  'use plain objects, arrays, Maps, Sets, Dates, typed arrays and primitives';
export const TOO_DEEP: string = `is nested more than ${MAX_DEPTH} levels deep; flatten it`;
export const NESTED_LARGE_MAP: string =
  'is a LargeMap, which can only be the state or a top-level field of it; use its entries instead';

export function sharedObject(path: string, other: string): RowError {
  const remedy = 'store a copy, or its key. A spread copies one level, and structuredClone all';
  return new RowError(`${path} and ${other} hold the same object; ${remedy}`);
}

export function unchangeableRow(path: string, bytes: number, maxBytes: number): RowError {
  return new RowError(
    `${path} takes ${bytes} bytes, and limits.maxCommandBytes is ${maxBytes}, so no call could ` +
      'change that row; move its contents into a top-level Map, Set, array or LargeMap',
    'ERR_COMMAND_TOO_LARGE',
  );
}

export function holes(path: string): RowError {
  return new RowError(
    `${path} is a top-level array, which cannot have holes or named properties; fill the holes, ` +
      'or use a Map',
  );
}

export function strayProperty(path: string, key: string): RowError {
  return new RowError(`${path} cannot have the property ${key}; use its methods to store entries`);
}

export function checkKey(path: string, key: unknown): void {
  const type = typeof key;
  if (key === null || (type !== 'object' && type !== 'function' && type !== 'symbol')) return;
  const what = type === 'object' ? 'an object' : `a ${type}`;
  const message = `${path} cannot have ${what} as a key or member; use a string or a number`;
  throw refusedWrite(new RowError(message));
}
