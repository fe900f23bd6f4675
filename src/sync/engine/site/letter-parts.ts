// Stores a dead letter that is too long for one command, or for one key. Its parts are written
// first, and then a short letter that names them. Parts that no letter names are removed later.
import { randomUUID } from 'node:crypto';
import type { Write } from '../../../kv/index.ts';
import { sendInSlices } from '../../receiver/in-chunks.ts';
import {
  encodeHead,
  FIRST_PART_KEY,
  idOfPart,
  keyOfPart,
  METADATA_NAMESPACE,
} from '../../stream/index.ts';
import type { OwnSite } from './own-site.ts';

/** Until a part is this old, the letter that will name it may be on its way. */
const GRACE_MS = 3_600_000;
/** In one command. */
const MAX_DELETIONS = 32;

/** Writes the content of a letter as parts. Returns the write that makes them a letter. */
export async function storeParts(site: OwnSite, letter: Write): Promise<Write> {
  const { content: whole } = letter;
  if (whole === undefined) return letter;
  const id = randomUUID();
  let count = 0;
  await sendInSlices(whole, 0, async (content) => {
    const part = { namespace: METADATA_NAMESPACE, key: keyOfPart(id, count), content };
    await site.propose({ type: 'write', writes: [part] });
    count++;
    return true;
  });
  return { ...letter, content: encodeHead(whole, { id, count }) };
}

export async function removeUnusedParts(site: OwnSite): Promise<void> {
  const beforeMs = site.clock.wallMs() - GRACE_MS;
  const old: string[] = [];
  for (const { createdAt, deleted, key } of site.log.behind(METADATA_NAMESPACE, FIRST_PART_KEY)) {
    if (idOfPart(key) === undefined) break;
    if (!deleted && createdAt < beforeMs) old.push(key);
  }
  if (old.length === 0) return;
  const used = new Set(site.books.letters.all().map(({ parts }) => parts?.id));
  const unused = old.filter((key) => !used.has(idOfPart(key)));
  for (let at = 0; at < unused.length; at += MAX_DELETIONS) {
    const keys = unused.slice(at, at + MAX_DELETIONS);
    const writes = keys.map((key) => ({ namespace: METADATA_NAMESPACE, key, delete: true }));
    await site.propose({ type: 'write', writes });
  }
}
