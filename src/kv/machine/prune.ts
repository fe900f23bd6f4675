// Removes versions that a retention policy does not keep. Earlier states that included them can no
// longer be read.
import type { Version } from '../../versions/index.ts';
import { countRetained } from '../../versions/internal.ts';
import type { KvCommand } from '../commands/commands.ts';
import type { KvState } from '../state/kv-state.ts';
import { lengthOf } from '../state/rows/parted-version.ts';

/** Limits the keys of one command, so that it does not delay others. */
const MAX_KEYS = 1000;

type PruneCommand = KvCommand & { readonly type: 'prune' };

interface Cut {
  readonly name: string;
  /** The revision of the oldest version that stays. */
  readonly revision: number;
}

export interface Pruned {
  /** The number of removed versions. */
  readonly removed: number;
  /** If more keys follow: the key after which to continue. */
  readonly after?: string;
}

export function prune(state: KvState, command: PruneCommand, timeMs: number): Pruned {
  const { after = '', namespace, policy } = command;
  const cuts: Cut[] = [];
  let floor = 0;
  let keys = 0;
  let last: string | undefined;
  let isMore = false;
  const beginning = `${namespace}/`;
  for (const [name, history] of state.histories.entriesFrom(`${beginning}${after}\0`)) {
    if (!name.startsWith(beginning)) break;
    isMore = keys++ === MAX_KEYS;
    if (isMore) break;
    last = name.slice(beginning.length);
    const count = countRetained(sized(history.newestFirst()), policy, timeMs);
    const first = history.get(history.latest.version - count + 1);
    if (count === history.length || first === undefined) continue;
    cuts.push({ name, revision: first.revision });
    floor = Math.max(floor, first.revision);
  }
  const countAll = () =>
    cuts.reduce((sum, { name }) => sum + (state.histories.get(name)?.length ?? 0), 0);
  const before = countAll();
  state.retention.compactNamespace(namespace, floor);
  for (const { name, revision } of cuts) {
    const history = state.histories.get(name);
    if (history !== undefined) state.retention.cut(history, revision, 1);
  }
  const removed = before - countAll();
  return isMore && last !== undefined ? { removed, after: last } : { removed };
}

function* sized(versions: Iterable<Version>) {
  for (const version of versions) {
    yield { createdAt: version.createdAt, bytes: lengthOf(version) ?? 0 };
  }
}
