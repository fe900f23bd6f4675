// Tells objects, which are merged by field, from whole values. The end of a lease depends on the
// answer, so a change needs a new version of the keys.
import type { Version } from './version.ts';

const OPEN_OBJECT = 0x7b;
/** JSON may begin with white space, which is this byte and some lower ones. */
const SPACE = 0x20;

/** True if the version looks like a JSON object. It parses nothing. @internal */
export function mayHaveFields({ content, contentType = 'application/json' }: Version): boolean {
  if (content === undefined || contentType !== 'application/json') return false;
  let at = 0;
  while ((content[at] ?? OPEN_OBJECT) <= SPACE) at++;
  return content[at] === OPEN_OBJECT;
}
