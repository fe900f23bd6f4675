// Stores a dead letter that is too long for one command or one key. Its parts are written first,
// followed by a short head that refers to them. Orphaned parts are garbage-collected later.
import { randomUUID } from 'node:crypto';
import type { Write } from '../../kv/index.ts';
import { sendInSlices } from '../common/in-chunks.ts';
import {
  encodeHead,
  FIRST_PART_KEY,
  idOfPart,
  keyOfPart,
  METADATA_NAMESPACE,
} from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';

/** Until a part is this old, the head that refers to it may still be in flight. */
const GRACE_MS = 3_600_000;
/** The maximum number of deletions in one command. */
const MAX_DELETIONS = 32;

/** Stores a dead letter's content in parts. Returns the write for its head. */
export async function storeParts(site: LocalSite, deadLetter: Write): Promise<Write> {
  const { content: whole } = deadLetter;
  if (whole === undefined) return deadLetter;
  const id = randomUUID();
  let count = 0;
  await sendInSlices(whole, async (content) => {
    const part = { namespace: METADATA_NAMESPACE, key: keyOfPart(id, count), content };
    await site.propose({ type: 'write', writes: [part] });
    count++;
    return true;
  });
  return { ...deadLetter, content: encodeHead(whole, { id, count }) };
}

export async function removeUnusedParts(site: LocalSite): Promise<void> {
  const beforeMs = site.clock.wallMs() - GRACE_MS;
  const old: string[] = [];
  for (const { createdAt, deleted, key } of site.log.behind(METADATA_NAMESPACE, FIRST_PART_KEY)) {
    if (idOfPart(key) === undefined) break;
    if (!deleted && createdAt < beforeMs) old.push(key);
  }
  if (old.length === 0) return;
  const used = new Set(site.metadata.deadLetters.all().map(({ parts }) => parts?.id));
  const unused = old.filter((key) => !used.has(idOfPart(key)));
  for (let at = 0; at < unused.length; at += MAX_DELETIONS) {
    const keys = unused.slice(at, at + MAX_DELETIONS);
    const writes = keys.map((key) => ({ namespace: METADATA_NAMESPACE, key, delete: true }));
    await site.propose({ type: 'write', writes });
  }
}
