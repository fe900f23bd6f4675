// Classifies each command, so that a search can report how often it reached the rare cases.
import type { KvCommand, Write } from '../../../src/kv/index.ts';
import { decodeUtf8 } from '../../../src/lib/encodings.ts';
import {
  type DeadLetter,
  decodeRecord,
  METADATA_NAMESPACE,
} from '../../../src/sync/protocol/index.ts';

export function* eventsIn(command: KvCommand): Generator<string, void, undefined> {
  if (command.type === 'forget') yield 'deletions forgotten';
  if (command.type === 'skip') yield 'lost revisions skipped';
  if (command.type === 'restamp') yield 'unnamed writes restamped';
  if (command.type !== 'write') return;
  const received = command.writes.filter((write) => write.received !== undefined);
  if (received.length > 1) yield 'batch with several keys';
  for (const write of command.writes) {
    const event = eventOf(write);
    if (event !== undefined) yield event;
  }
}

function eventOf({ content, key, namespace, received }: Write): string | undefined {
  if (namespace === METADATA_NAMESPACE && key.startsWith('letter ')) {
    if (content === undefined) return 'dead letter applied or replaced';
    return `dead letter: ${(JSON.parse(decodeUtf8(content)) as DeadLetter).reason}`;
  }
  if (namespace === METADATA_NAMESPACE && key.startsWith('part ')) return 'part of a dead letter';
  if (namespace === METADATA_NAMESPACE && key.startsWith('from ') && content !== undefined) {
    return decodeRecord(content).checkpoint.scan === undefined ? 'batch' : 'page of a scan';
  }
  if (received === undefined) return undefined;
  const { take, version } = received;
  if (received.replaces) return 'unsent write discarded';
  if (version.kind === 'delete' && version.createdBy === '') return 'deletion by absence';
  if (version.settled === true) return 'settled version';
  return take === 'source' ? undefined : `decided for ${take}`;
}
