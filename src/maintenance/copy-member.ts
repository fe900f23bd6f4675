// Copies a member's store into a new one, with changes. The original stays as it is. A damaged
// store is not copied, and a copy only counts after all of it was read again.
import type { HardState, LogEntry, Storage } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { chainOf, encodeIdentity, type StoreIdentity } from '../formats/index.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import { type Finding, Findings } from './findings.ts';
import {
  missingState,
  type OpenStorage,
  type OpenTarget,
  openMember,
  readEntries,
  SHALLOW_ADVICE,
  type StoredMember,
} from './stored-member.ts';
import { inspect, verify } from './verify.ts';

/** A member whose store is not empty. */
export interface Original extends StoredMember {
  readonly identity: StoreIdentity;
}

/** What differs in the copy. */
export interface CopyChanges {
  readonly identity: StoreIdentity;
  readonly hardState: HardState;
  /** Changes the header of each part of the snapshot. */
  readonly header: (header: Uint8Array) => Uint8Array;
  readonly entry: (entry: LogEntry) => LogEntry;
}

/** The step that is under way, and how many bytes the step `copy` has written. */
export interface RecoverProgress {
  readonly step: 'check' | 'copy' | 'verify';
  readonly bytes: number;
  /** While the step `check` reads from an object store: how many bytes have arrived. */
  readonly fetchedBytes?: number;
}

/** Copies one store into another one, which must be empty, and reads the copy again. */
export async function copyMember(
  from: OpenStorage,
  to: OpenTarget,
  change: (original: Original) => CopyChanges,
  onProgress?: (progress: RecoverProgress) => void,
): Promise<Original> {
  let bytes = 0;
  onProgress?.({ step: 'check', bytes });
  const source = await from();
  const findings = new Findings();
  const { member } = await inspect(source, findings);
  try {
    checkSound('the store', findings.list);
    const original = checkOriginal(member);
    const changes = change(original);
    const open = () => to(source);
    await write(source, original, open, changes, (more) => {
      bytes += more;
      onProgress?.({ step: 'copy', bytes });
    });
    onProgress?.({ step: 'verify', bytes });
    checkSound('the copy', (await verify(open)).findings);
    return original;
  } finally {
    await source.close();
  }
}

async function write(
  from: Storage,
  { log, snapshot }: Original,
  open: OpenStorage,
  changes: CopyChanges,
  count: (bytes: number) => void,
): Promise<void> {
  async function* counted(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const chunk of chunks) {
      count(chunk.length);
      yield chunk;
    }
  }
  const [there, to] = await openMember(open);
  try {
    if ((there.identity ?? there.snapshot) !== undefined || there.log.last.index > 0) {
      throw invalidArgument('the new store is not empty; accepted: an empty one');
    }
    for (const { header, id, index, term } of snapshot === undefined ? [] : chainOf(snapshot)) {
      const info = { id, index, term, header: changes.header(header) };
      await to.snapshots.save(info, counted(from.snapshots.read(id)), new AbortController().signal);
    }
    const { base, last } = log;
    if (base.index > 0) await to.log.write({ reset: base });
    for await (const entries of readEntries(from.log, base.index + 1, last.index + 1)) {
      await to.log.write({ entries: entries.map(changes.entry) });
      count(entries.reduce((sum, { body }) => sum + body.length, 0));
    }
    // The identity comes last. No node opens a store without it, so an incomplete copy cannot be
    // used.
    const { hardState, identity } = changes;
    await to.log.write({ meta: encodeIdentity(identity), hardState });
  } finally {
    await to.close();
  }
}

function checkOriginal(member: StoredMember | undefined): Original {
  const missing = missingState(member);
  if (missing !== undefined) throw invalidArgument(`${missing}. What to do: ${SHALLOW_ADVICE}`);
  const identity = member?.identity;
  if (member !== undefined && identity !== undefined && member.log.last.index > 0) {
    return { ...member, identity };
  }
  throw invalidArgument('the store is empty: there is nothing to copy');
}

/** Throws the first finding. */
export function checkSound(what: string, [first, ...others]: readonly Finding[]): void {
  if (first === undefined) return;
  const more = others.length > 0 ? `, and ${others.length} more` : '';
  throw new CoxswainError(first.code, `${what} is damaged: ${first.problem}${more}`);
}
