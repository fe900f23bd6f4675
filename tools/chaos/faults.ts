// All kinds of faults: what each does, to which member, for how long, and how it ends. The cluster
// must survive every one of them.
import { setTimeout } from 'node:timers/promises';
import type { MemberId } from '../../src/index.ts';
import type { Random } from '../../src/testkit/index.ts';
import { failingSyncs } from './failing-syncs.ts';
import type { MemberProcess } from './member-process.ts';
import { CLIENTS } from './messages.ts';
import type { Site } from './site.ts';
import type { Trouble } from './way.ts';

export interface Fault {
  readonly text: string;
  /** Resolves when the fault is over. */
  strike(): Promise<void>;
}

type Draw = (site: Site, random: Random) => Fault | undefined;

/** By name, as in `--faults`. */
export const faults: Readonly<Record<string, Draw>> = {
  /** kill -9, followed by a restart. */
  kill: (site, random) => killed([pickMember(site, random)], random.integer(0, 3000)),

  /** All members at once, as in a power cut, except that everything written survives. */
  crash: (site, random) => killed(site.members, random.integer(0, 1000)),

  /** Longer than an election, and than any lease. */
  pause: (site, random) => {
    const member = pickMember(site, random);
    const forMs = random.integer(1200, 6000);
    return { text: `${member.id} paused${lasting(forMs)}`, strike: () => member.pause(forMs) };
  },

  /** One member is cut off from all others, or only from one. */
  cut: (site, random) => {
    const { id } = pickMember(site, random);
    const others = othersOf(site, id);
    const cutOff = random.chance(0.6) ? others : [random.pick(others)];
    const ways = cutOff.flatMap((other) => [[id, other] as const, [other, id] as const]);
    return troubled(site, `${id} cut off from ${cutOff.join()}`, ways, random, { isCut: true });
  },

  /** A member receives messages but cannot send any, or the reverse. */
  'one-way': (site, random) => {
    const { id } = pickMember(site, random);
    const isDeaf = random.chance(0.5);
    const ways = othersOf(site, id).map((other) => (isDeaf ? [other, id] : [id, other]) as Pair);
    return troubled(site, `${id} ${isDeaf ? 'deaf' : 'mute'}`, ways, random, { isCut: true });
  },

  /** Some of the packets between a member and everybody else are lost, clients included. */
  loss: (site, random) => {
    const { id } = pickMember(site, random);
    const others = [...othersOf(site, id), CLIENTS];
    const ways = others.flatMap((other) => [[id, other] as Pair, [other, id] as Pair]);
    const lossPercent = random.pick([2, 10, 30, 60]);
    return troubled(site, `${id} loses ${lossPercent} % of its packets`, ways, random, {
      lossPercent,
    });
  },

  /** Bytes arrive late, and a few at a time. */
  slow: (site, random) => {
    const { id } = pickMember(site, random);
    const ways = othersOf(site, id).flatMap((other) => [[id, other] as Pair, [other, id] as Pair]);
    const delayMs = random.pick([0, 5, 50, 200]);
    const bytesPerSec = random.pick([100, 5000, 100_000]);
    const text = `${id} slow, ${delayMs} ms late and ${bytesPerSec} bytes a second`;
    return troubled(site, text, ways, random, { delayMs, bytesPerSec });
  },

  /** The connections of a member are reset again and again. */
  reset: (site, random) => {
    const { id } = pickMember(site, random);
    const count = random.integer(1, 20);
    const strike = async () => {
      for (let at = 0; at < count; at++) {
        site.network.reset(id);
        site.clientNetwork.reset(id);
        await setTimeout(random.integer(20, 300));
      }
    };
    return { text: `connections of ${id} reset ${count} times`, strike };
  },

  /** Half-open connections: they carry nothing any more, and neither side is told. */
  silence: (site, random) => {
    const { id } = pickMember(site, random);
    const strike = async () => site.network.silence(id);
    return { text: `connections of ${id} go silent`, strike };
  },

  /** The disk is full. The member may have to stop, and restarts when there is room. */
  disk: ({ smallDisk }, random) => {
    if (smallDisk === undefined) return undefined;
    const forMs = random.integer(1000, 5000);
    const strike = async () => {
      smallDisk.fill();
      await setTimeout(forMs);
      smallDisk.empty();
    };
    return { text: `the last member's disk full${lasting(forMs)}`, strike };
  },

  /** Some calls of fsync fail. After that, nobody may trust what was written. */
  fsync: (site, random) => {
    const member = pickMember(site, random);
    const probability = random.pick([0.003, 0.03, 0.3]);
    const forMs = random.integer(1000, 6000);
    const strike = async () => {
      member.restartIn(failingSyncs(probability));
      await setTimeout(forMs);
      member.restartIn({});
    };
    const share = `${probability * 100} % of its fsyncs fail`;
    return { text: `${member.id} started again, ${share}${lasting(forMs)}`, strike };
  },
};

type Pair = readonly [from: MemberId, to: MemberId];

/** Usually the leader. */
function pickMember(site: Site, random: Random): MemberProcess {
  const leader = site.members.find(({ id }) => id === site.leader);
  const any = random.pick(site.members);
  return random.chance(0.4) && leader !== undefined ? leader : any;
}

function othersOf(site: Site, id: MemberId): readonly MemberId[] {
  return site.members.map((member) => member.id).filter((other) => other !== id);
}

function killed(members: readonly MemberProcess[], forMs: number): Fault {
  const strike = async () => {
    for (const member of members) member.kill();
    await setTimeout(forMs);
    for (const member of members) member.start();
  };
  return { text: `${members.map(({ id }) => id).join()} killed${lasting(forMs)}`, strike };
}

function troubled(
  site: Site,
  text: string,
  ways: readonly Pair[],
  random: Random,
  trouble: Trouble,
): Fault {
  const network = site.namespaces ?? site.network;
  const forMs = random.integer(500, 6000);
  const strike = async () => {
    for (const [from, to] of ways) network.trouble(from, to, trouble);
    await setTimeout(forMs);
    for (const [from, to] of ways) network.trouble(from, to, {});
  };
  return { text: `${text}${lasting(forMs)}`, strike };
}

function lasting(forMs: number): string {
  return `, for ${(forMs / 1000).toFixed(1)} s`;
}
