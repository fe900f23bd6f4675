// Some code needs more than the usual drafts. Its function runs again in another mode.
import { messageOf } from '../../lib/error-helpers.ts';
import { RowError } from './refusals.ts';

export interface RunMode {
  /** Gives the function an ordinary copy of each plain object, in the place of its draft. */
  readonly copiesObjects?: boolean;
  /** The keys whose `LargeMap.update` is tracked, as `update-watch.ts` describes. */
  readonly trackedKeys?: ReadonlySet<string>;
  /** For a step that passes on stored rows, or the value of an operator. */
  readonly keepsNaN?: boolean;
}

/** The step has changed nothing. */
export class RunAgain extends Error {
  readonly mode: RunMode;

  constructor(mode: RunMode) {
    super('this function runs again');
    this.mode = mode;
  }
}

/** V8 quotes the tag of a proxy's target, and the symbol in a shown table. Both are paths. */
const CLONED_TABLE = /^(?:\[object |Symbol\()(state\b.*)[\])] could not be cloned\.$/s;
const CLONED_ROW = /^(?:#<Object>|\[object Array\]) could not be cloned\.$/;

/** True for the error of `structuredClone` or `v8.serialize`, and for one that quotes it. */
export function isCloneError(error: unknown): boolean {
  return textOf(error).includes(' could not be cloned.');
}

/** Gives the error of `structuredClone` a path and a remedy. Any other error stays as it is. */
export function explained(error: unknown): unknown {
  const text = textOf(error);
  const path = CLONED_TABLE.exec(text)?.[1];
  if (path !== undefined) {
    return new RowError(
      `structuredClone cannot copy ${path}, which is a view. Clone the rows that you need, or a ` +
        'copy of one table, such as [...array], new Map(map) or new Set(set)',
    );
  }
  if (!CLONED_ROW.test(text)) return error;
  return new RowError(
    'structuredClone cannot copy a proxy, such as a read-only row of a LargeMap. Copy that row ' +
      'with a spread, as in { ...row }, or change it with update',
  );
}

/** Anything can be thrown, also a value that cannot be read. */
function textOf(error: unknown): string {
  try {
    return messageOf(error);
  } catch {
    return '';
  }
}
