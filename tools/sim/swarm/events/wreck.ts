// Copies all disks in the middle of the storm, as if the operator had stopped all members to run
// `recover`. The cluster goes on, and the copies are salvaged at the end.
import { DATA, HostDisk, type Image } from '../world/host-disk.ts';
import { deleteFile, flipBit, misplaceSector } from './damage.ts';
import type { Strike } from './strike.ts';

export interface Wreck {
  readonly atMs: number;
  readonly images: readonly Image[];
  readonly hasSoundMajority: boolean;
}

const DAMAGES = {
  'as-is': undefined,
  'flipped-bit': flipBit,
  'missing-file': deleteFile,
  'misplaced-sector': misplaceSector,
};

export function copyWreck({ event, host, random, world }: Strike<'salvage'>): Wreck {
  const { members, now } = world;
  const copies = members.flatMap((member) => {
    const disk = new HostDisk(member.disk.image());
    const isHit = member === host || event.target === 'all' || event.target === 'majority';
    const part = random.pick(['log', 'log', 'snapshot', 'snapshot', 'vote'] as const);
    const path = isHit ? DAMAGES[event.variant]?.(disk, part, random) : undefined;
    if (path !== undefined) world.note(`the copy of ${member.id}:${path} is damaged`);
    const hasStore = ['vote', 'segments'].some(
      (name) => disk.filesIn(`${DATA}/${name}`).length > 0,
    );
    return hasStore
      ? { image: disk.image(), isSound: path === undefined && !member.isDamaged }
      : [];
  });
  const hasSoundMajority = 2 * copies.filter(({ isSound }) => isSound).length > members.length;
  return { atMs: now, images: copies.map(({ image }) => image), hasSoundMajority };
}
