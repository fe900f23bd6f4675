// Shows values of a user's state machine in messages.

import { inspect } from 'node:util';
import { clip } from '../../lib/clip.ts';

/** The most characters that are shown. */
const MAX_SHOWN = 160;

/** A value as a person would write it. */
export function show(value: unknown): string {
  const text = inspect(value, { depth: 4, breakLength: Number.POSITIVE_INFINITY });
  return clip(text, MAX_SHOWN);
}
