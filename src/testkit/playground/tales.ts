// What can go wrong in a cluster, as runs of the playground with a sentence for each step.
import type { PlaygroundRun } from './address.ts';
import type { ActName } from './world.ts';

export interface Scene {
  readonly atMs: number;
  readonly text: string;
}

export interface Tale extends PlaygroundRun {
  readonly name: string;
  readonly scenes: readonly Scene[];
}

type TaleStep = readonly [
  atMs: number,
  text: string,
  ...acts: readonly (readonly [ActName, string])[],
];

/** Acts of one step follow each other by as much, so that each finds what the last one left. */
const APART_MS = 200;
const WRITE = ['write', 'leader'] as const;

/** The times of the steps fit the elections that this seed gives. */
function tale(name: string, seed: number, steps: readonly TaleStep[]): Tale {
  const start: Scene = {
    atMs: 0,
    text: 'A new cluster has no leader. The first member whose timeout expires asks for votes.',
  };
  return {
    name,
    seed,
    acts: steps.flatMap(([atMs, , ...acts]) => {
      return acts.map(([act, member], at) => ({ atMs: atMs + at * APART_MS, name: act, member }));
    }),
    scenes: [start, ...steps.map(([atMs, text]) => ({ atMs, text }))],
  };
}

export const TALES: readonly Tale[] = [
  tale('Leader lost', 1, [
    [6000, 'The leader sends each write to the others. Three of five must have it on disk.', WRITE],
    [
      10_000,
      'The leader stops. The others only notice that its heartbeats are missing.',
      ['stop', 'leader'],
    ],
    [
      13_000,
      'A member whose timeout expires asks whether it could win, then for votes, and leads.',
    ],
    [18_000, 'The new leader accepts writes.', WRITE, WRITE],
    [
      22_000,
      'The old leader returns as a follower, and receives what it has missed.',
      ['start', 'down'],
    ],
  ]),
  tale('Vote split', 11, [
    [
      6000,
      'The leader stops. Four members are left, and a new leader needs three votes.',
      ['stop', 'leader'],
    ],
    [9000, 'Two members ask for votes at the same time. Each gets two, so nobody wins.'],
    [13_000, 'Each member waits for a random time before it tries again, so one of them is first.'],
    [20_000, 'The new leader accepts writes.', WRITE],
  ]),
  tale('Leader cut off', 1, [
    [6000, 'All five members have the same log.', WRITE, WRITE],
    [
      9000,
      'The leader is cut off from the others. It does not know, and accepts two more writes.',
      ['cut off', 'leader'],
      ['write', 'old'],
      ['write', 'old'],
    ],
    [11_000, 'Its new entries stay hollow: no majority has them, so no client is told “done”.'],
    [18_000, 'The others have elected a leader, which accepts other writes.', WRITE, WRITE, WRITE],
    [
      23_000,
      'The network works again, and the entries of the new leader replace the hollow ones.',
      ['connect', 'cut'],
    ],
  ]),
  tale('Majority lost', 3, [
    [6000, 'Of five members, two may fail.', WRITE],
    [
      9000,
      'Two followers stop, and writes go on.',
      ['stop', 'follower'],
      ['stop', 'follower'],
      WRITE,
    ],
    [
      14_000,
      'A third one stops. The leader notices that no majority answers, and writes wait.',
      ['stop', 'follower'],
      WRITE,
    ],
    [22_000, 'One member comes back. Three of five elect a leader.', ['start', 'down']],
    [32_000, 'Writes go on.', WRITE],
  ]),
  tale('One-way link', 1, [
    [6000, 'The leader hears everybody, and everybody hears the leader.', WRITE],
    [
      9000,
      'From now on, whatever the leader sends is lost. It still hears the others.',
      ['mute', 'leader'],
    ],
    [
      13_000,
      'They miss its heartbeats and elect another leader. Its higher term ends the old one.',
    ],
    [21_000, 'The link works again.', ['connect', 'cut']],
  ]),
  tale('Follower behind', 1, [
    [
      6000,
      'A follower is cut off while writes go on.',
      ['cut off', 'follower'],
      ...Array.from({ length: 12 }, () => WRITE),
    ],
    [13_000, 'It asks in vain whether it could win. Since it asks first, its term does not rise.'],
    [
      20_000,
      'It is connected again, receives what it missed, and the leader stays.',
      ['connect', 'cut'],
    ],
  ]),
];
