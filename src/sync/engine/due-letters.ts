// Takes the dead letters whose time has come. Each command has to look at all letters, so taking
// them one by one would cost the square of their number.
import type { CoxswainError, ErrorCode } from '../../errors.ts';
import { type Version, versionFromJson } from '../../versions/index.ts';
import { BOOKS } from '../stream/index.ts';
import type { OwnSite } from './own-site.ts';
import type { Taker } from './taker.ts';

const MOST_AT_ONCE = 500;
/** Errors that some of the letters may have caused. After any other, the rest would fail, too. */
const OF_LETTERS: readonly (ErrorCode | undefined)[] = [
  'ERR_COMMAND_TOO_LARGE',
  'ERR_CONDITION',
  'ERR_INVALID_OPTION',
  'ERR_QUEUE_FULL',
  'ERR_VERSION_RECORD',
];

interface Due {
  readonly id: string;
  readonly version: Version;
}

/** `refused` names the letters to leave out. Those that are refused now are added to it. */
export async function takeDueLetters(
  site: OwnSite,
  taker: Taker,
  refused: Set<string>,
  onError: (error: unknown) => void,
): Promise<void> {
  const take = async (from: string, letters: readonly Due[]): Promise<void> => {
    // A later version may have replaced a letter while earlier ones were written.
    const left = letters.filter(({ id }) => site.log.latest(BOOKS, id)?.deleted === false);
    if (left.length === 0) return;
    const versions = left.map(({ version }) => version);
    try {
      await taker.takeLoose(
        from,
        versions,
        left.map(({ id }) => id),
      );
    } catch (error) {
      if (!OF_LETTERS.includes((error as Partial<CoxswainError>).code)) throw error;
      if (left.length === 1) {
        for (const { id } of left) refused.add(id);
        return onError(error);
      }
      // They may be too long together, and one that cannot be taken must not keep the others back.
      const half = left.length >>> 1;
      await take(from, left.slice(0, half));
      await take(from, left.slice(half));
    }
  };
  for (const [from, groups] of dueGroups(site, refused)) {
    for (const group of groups) await take(from, [...group.values()]);
  }
}

/** Letters that can share a command, by the names of their keys. */
type Group = Map<string, Due>;

/** The groups for each peer. */
function dueGroups(
  { books, clock, planners }: OwnSite,
  refused: ReadonlySet<string>,
): ReadonlyMap<string, readonly Group[]> {
  const nowMs = clock.wallMs();
  const due = new Map<string, Group[]>();
  for (const { dueMs, from, id, version: json } of books.letters()) {
    if (dueMs === undefined || dueMs > nowMs || refused.has(id)) continue;
    const version = versionFromJson(json);
    // It waits until its namespace is replicated again.
    if (!planners.has(version.namespace)) continue;
    const name = `${version.namespace}/${version.key}`;
    const groups = due.get(from) ?? [];
    const group = groups.find((each) => each.size < MOST_AT_ONCE && !each.has(name));
    if (group === undefined) groups.push(new Map([[name, { id, version }]]));
    else group.set(name, { id, version });
    due.set(from, groups);
  }
  return due;
}
