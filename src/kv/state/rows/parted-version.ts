// A version whose content is a list of parts that it shares with other versions, as in a conflict
// record. The parts are concatenated at each read.
import { joinBytes } from '../../../lib/bytes.ts';
import type { Version } from '../../../versions/index.ts';

/** The field is not enumerable, so neither copies nor snapshots have it. */
type Parted = { readonly content?: Version['content']; readonly contentLength?: number };

export function withParts(version: Version, parts: readonly Uint8Array[]): Version {
  const parted = {
    ...version,
    get content(): Uint8Array {
      return joinBytes(parts);
    },
  };
  return Object.defineProperty(parted, 'contentLength', { value: version.content?.length });
}

/** The length of the content, without joining it. Undefined for a deletion. */
export function lengthOf(version: Parted): number | undefined {
  return version.contentLength ?? version.content?.length;
}
