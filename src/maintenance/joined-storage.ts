// A storage that can only be read, made of a snapshot and of entries that come from elsewhere.
import type {
  HardState,
  LogStore,
  SnapshotStore,
  Storage,
  StoredLog,
  StoredSnapshot,
} from '../contracts/index.ts';
import { LogReplay } from '../disk/index.ts';
import { readEntries } from './stored-member.ts';

export interface JoinedParts {
  readonly snapshots: Pick<SnapshotStore, 'read'>;
  /** Undefined if the entries begin at index 1. */
  readonly snapshot: StoredSnapshot | undefined;
  /** The index of the last entry. */
  readonly last: number;
  readonly read: LogStore['read'];
  readonly meta: Uint8Array | undefined;
  /** The term is raised to that of the last entry. */
  readonly hardState: Pick<HardState, 'commit' | 'term'>;
}

/** Closing it closes none of its parts. */
export function joinedStorage(parts: JoinedParts): Storage {
  const { read, snapshot, snapshots } = parts;
  const readOnly = () => Promise.reject(new Error('this storage can only be read'));
  const close = async () => undefined;
  const supports = { durable: true, repair: false };
  const log: LogStore = {
    supports,
    load: () => describe(parts, log),
    write: readOnly,
    read,
    close,
  };
  return {
    log,
    snapshots: {
      latest: async () => snapshot,
      read: (id, fromByte) => snapshots.read(id, fromByte),
      save: readOnly,
      receive: readOnly,
      prune: readOnly,
      close,
    },
    close,
  };
}

async function describe(parts: JoinedParts, log: LogStore): Promise<StoredLog> {
  const { hardState, last, meta, snapshot } = parts;
  const base = { index: snapshot?.index ?? 0, term: snapshot?.term ?? 0 };
  const replay = new LogReplay<undefined>();
  replay.add({ base, from: base.index + 1, runs: [], sizes: [] }, undefined);
  for await (const entries of readEntries(log, base.index + 1, last + 1)) {
    // Only these entries say something that their successors do not.
    const marks = entries.filter(({ kind, term }, at) => {
      return kind === 'members' || term !== entries[at - 1]?.term || at === entries.length - 1;
    });
    const runs = marks.map(({ index, kind, term, timeMs }) => {
      return { from: index, count: 1, term, timeMs, kind };
    });
    const sizes = entries.map(({ body }) => body.length);
    replay.add({ base, from: replay.map.last.index + 1, runs, sizes }, undefined);
  }
  const positions = replay.positions();
  const term = Math.max(hardState.term, positions.last.term);
  return { ...positions, meta, hardState: { term, votedFor: undefined, commit: hardState.commit } };
}
