// Compares the code of a machine with that which has run on this store before, by fingerprints.
import type { Logger } from '../../../contracts/index.ts';
import { type CodePrints, findCodeChanges, textOf } from '../../rules/index.ts';

export interface CodeHistory {
  /** The commands and timers that were edited since the last start, without a version. */
  readonly edited: readonly string[];
  /** The last term in which other code may have run the active version, or 0. */
  readonly otherCodeUpTo: number;
}

/** The definitions that run the active version, at the last start and now. */
export interface CodeOfTwoStarts {
  readonly before: CodePrints;
  readonly after: CodePrints;
  readonly inForce: number;
}

/** Warns of each change. Returns the edited commands, or undefined if the code is the same. */
export function findEdits(
  machine: string,
  { after, before, inForce }: CodeOfTwoStarts,
  logger: Logger,
): readonly string[] | undefined {
  const { edited, phrases } = findCodeChanges(before, after);
  if (phrases.length > 0) {
    const message =
      `the code of the machine '${machine}' has changed since the last start: ` +
      `${phrases.join(', ')}. If that changes what it does, it needs a new version`;
    logger.warn({ machine }, message);
  }
  return textOf(before, inForce) === textOf(after, inForce) ? undefined : edited;
}
