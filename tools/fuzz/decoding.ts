// Passes damaged frames, and damaged parts of entries and snapshots, to the decoders.
import { CoxswainError } from '../../src/errors.ts';
import { decodeMembers, encodeMembers } from '../../src/formats/entries/members-entry.ts';
import {
  decodeAnswer,
  decodeFence,
  decodeSessionClose,
  decodeSessionCommand,
  decodeSessionOpen,
  encodeAnswer,
} from '../../src/formats/entries/session-entries.ts';
import { decodeVerify, encodeVerify } from '../../src/formats/entries/verify-entry.ts';
import { decodeVersion, encodeVersion } from '../../src/formats/entries/version-entry.ts';
import { decodeSessions, encodeSessions } from '../../src/formats/snapshots/sessions-table.ts';
import { decodeSnapshotHeader } from '../../src/formats/snapshots/snapshot-header.ts';
import { joinBytes } from '../../src/lib/bytes.ts';
import { nextInteger, type Prng } from '../../src/lib/prng.ts';
import {
  codec,
  frames,
  members,
  sessionBodies,
  snapshotHeader,
} from '../../test/support/formats/frames.ts';
import { mutate } from './mutate.ts';

/** The header of a frame. A frame that is damaged there is refused at once, which tests little. */
const HEADER_BYTES = 32;

interface Decoder {
  readonly name: string;
  readonly decode: (bytes: Uint8Array) => unknown;
  readonly samples: readonly Uint8Array[];
}

export interface Tally {
  /** The number of frames and parts that were tried. */
  tried: number;
  /** The number of them that could be decoded all the same. */
  read: number;
}

const FRAMES = frames.map(([, bytes]) => bytes);

/** Tries `count` frames, and one part for every four of them. Throws errors that must not occur. */
export function fuzzDecoders(prng: Prng, count: number, tally: Tally): void {
  for (let at = 0; at < count; at++) {
    const sample = FRAMES[nextInteger(prng, 0, FRAMES.length)] ?? NOTHING;
    const kept = nextInteger(prng, 0, 20) === 0 ? 0 : HEADER_BYTES;
    attempt('a frame', (bytes) => codec.decode(bytes), mutate(prng, sample, FRAMES, kept), tally);
    if (at % 4 !== 0) continue;
    const part = PARTS[nextInteger(prng, 0, PARTS.length)];
    if (part === undefined) continue;
    const { decode, name, samples } = part;
    const body = samples[nextInteger(prng, 0, samples.length)] ?? NOTHING;
    attempt(name, decode, mutate(prng, body, FRAMES), tally);
  }
}

function attempt(name: string, decode: Decoder['decode'], bytes: Uint8Array, tally: Tally): void {
  tally.tried++;
  try {
    decode(bytes);
    tally.read++;
  } catch (cause) {
    if (cause instanceof CoxswainError && TYPED.includes(cause.code)) return;
    throw new Error(`${name} ${Buffer.from(bytes).toString('hex')}: ${cause}`, { cause });
  }
}

const NOTHING = new Uint8Array(0);
const TYPED = ['ERR_FRAME', 'ERR_STORE_FORMAT'];

const kept = { index: 7, term: 3, checksum: 9 };
const SESSIONS = encodeSessions({
  calmUntilMs: 2 ** 41,
  open: new Map([
    [5, { idleMs: 9, lastTimeMs: 8, floor: 0, kept: new Map() }],
    [
      2 ** 40,
      {
        idleMs: 9,
        lastTimeMs: 8,
        floor: 6,
        kept: new Map([
          [7, { ...kept, result: undefined }],
          [9, { ...kept, result: Uint8Array.of(1, 2) }],
        ]),
      },
    ],
  ]),
});
const ANSWER = encodeAnswer({ applied: true, index: 7, term: 3, result: Uint8Array.of(1, 2, 3) });
const COMPARED = { index: 9, lastEqual: 4, digest: 'f'.repeat(32), odd: ['b'] };
const SESSION_BODIES = sessionBodies.map(([, body]) => body);

const PARTS: readonly Decoder[] = [
  { name: 'a snapshot header', decode: decodeSnapshotHeader, samples: [snapshotHeader] },
  { name: 'sessions', decode: decodeSessions, samples: [joinBytes(SESSIONS)] },
  { name: 'members', decode: decodeMembers, samples: [encodeMembers(members)] },
  { name: 'a session-open', decode: decodeSessionOpen, samples: SESSION_BODIES },
  { name: 'a session-close', decode: decodeSessionClose, samples: SESSION_BODIES },
  { name: 'a session-command', decode: decodeSessionCommand, samples: SESSION_BODIES },
  { name: 'a fence', decode: decodeFence, samples: SESSION_BODIES },
  { name: 'an answer', decode: decodeAnswer, samples: [ANSWER] },
  { name: 'a comparison', decode: decodeVerify, samples: [encodeVerify(COMPARED)] },
  {
    name: 'a version',
    decode: decodeVersion,
    samples: [encodeVersion({ features: 1, machineVersion: 2 })],
  },
];
