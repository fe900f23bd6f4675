// One key at a few sites that write, hear from each other in any order, and settle conflicts. Next
// to each stamp is the truth: the set of writes that it stands for.
import {
  absorbStamp,
  createStamp,
  FIRST_HYBRID_TIME,
  nextHybridTime,
  receiveHybridTime,
  type Stamp,
} from 'coxswain/versions';
import * as fc from 'fast-check';
import { compareAges, dotText } from '../../../src/versions/internal.ts';

export interface Known {
  readonly stamp: Stamp;
  readonly writes: ReadonlySet<string>;
  /** Not only an older one that has come to stand for another. */
  readonly isNew: boolean;
  /** Where the clock of the site stood. */
  readonly clock: string;
}

interface Site {
  readonly name: string;
  revision: number;
  clock: string;
  current?: Known;
}

type Step =
  | { readonly type: 'write'; readonly site: number; readonly clockMs: number }
  | {
      readonly type: 'hear';
      readonly site: number;
      readonly of: number;
      readonly settle: Settle;
    };

type Settle = 'merge' | 'later' | 'earlier';

/** Every version there ever was of the key, oldest first; never none. */
export const history: fc.Arbitrary<readonly Known[]> = historyWith('merge', 'later', 'earlier');

/** One in which conflicts end with a new version, or with one of the two standing for both. */
export function historyWith(...settles: readonly Settle[]): fc.Arbitrary<readonly Known[]> {
  const site = fc.nat(3);
  const write = fc.record({ type: fc.constant('write' as const), site, clockMs: fc.nat(20) });
  const hear = fc.record({
    type: fc.constant('hear' as const),
    site,
    of: fc.nat(40),
    settle: fc.constantFrom(...settles),
  });
  return fc.array(fc.oneof(write, hear), { maxLength: 25 }).map(play);
}

function play(steps: readonly Step[]): readonly Known[] {
  const sites: readonly Site[] = ['a@1', 'b@1', 'c@1', 'a@2'].map((name) => ({
    name,
    revision: 0,
    clock: FIRST_HYBRID_TIME,
  }));
  const all: Known[] = [];
  for (const step of [{ type: 'write', site: 0, clockMs: 1 } as const, ...steps]) {
    const site = sites[step.site];
    if (site === undefined) continue;
    const next =
      step.type === 'write'
        ? write(site, step.clockMs, site.current === undefined ? [] : [site.current])
        : hear(site, all[step.of % all.length], step.settle);
    if (next === undefined || next === site.current) continue;
    site.current = next;
    all.push(next);
  }
  return all;
}

function write(site: Site, clockMs: number, seen: readonly Known[]): Known {
  site.revision += 1 + (clockMs % 3);
  site.clock = nextHybridTime(site.clock, clockMs);
  const dot = { site: site.name, revision: site.revision };
  const stamp = createStamp(
    dot,
    site.clock,
    seen.map(({ stamp }) => stamp),
  );
  const writes = new Set([...seen.flatMap(({ writes }) => [...writes]), dotText(dot)]);
  return { stamp, writes, isNew: true, clock: site.clock };
}

function hear(site: Site, heard: Known | undefined, settle: Settle): Known | undefined {
  if (heard === undefined) return undefined;
  site.clock = receiveHybridTime(site.clock, heard.clock, 0, 1000) ?? site.clock;
  const { current } = site;
  if (current === undefined || isPart(current.writes, heard.writes)) return heard;
  if (isPart(heard.writes, current.writes)) return current;
  if (settle === 'merge') return write(site, 0, [current, heard]);
  const isLater = compareAges(current.stamp, heard.stamp) > 0;
  const [kept, other] = isLater === (settle === 'later') ? [current, heard] : [heard, current];
  return {
    stamp: absorbStamp(kept.stamp, other.stamp),
    writes: new Set([...kept.writes, ...other.writes]),
    isNew: false,
    clock: site.clock,
  };
}

export function isPart(part: ReadonlySet<string>, whole: ReadonlySet<string>): boolean {
  return [...part].every((write) => whole.has(write));
}
