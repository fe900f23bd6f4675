// npm run tool -- fuzz: tries millions of damaged frames and conversations, and then sends some to
// a cluster, which has to go on, changed messages to sites, and changed requests to a member over
// HTTP. `usage` lists the options.
import { parseArgs } from 'node:util';
import { runCommand, UsageError, wholeNumber } from '../sim/command.ts';
import type { Tally } from './decoding.ts';
import { fuzzSeed } from './fuzz.ts';
import { disturbCluster } from './live.ts';
import { fuzzRequests } from './requests.ts';
import { fuzzSites } from './site-messages.ts';

const usage = `npm run tool -- fuzz OPTIONS
  --frames N [--from F]  tries N frames (1000000), by seeds from F on (the time of day)
  --messages M           tries M messages between sites (one for every 50 frames)
  --requests R           tries R requests over HTTP (one for every 100 frames)
  --seed S               tries one seed again, and says where an error comes from`;

const options = {
  frames: { type: 'string' },
  messages: { type: 'string' },
  requests: { type: 'string' },
  from: { type: 'string' },
  seed: { type: 'string' },
} as const;

const PROGRESS_EVERY_MS = 10_000;
/** One in this many frames is also sent to a cluster. */
const LIVE_SHARE = 1000;
/** A message between sites takes as long as about this many frames. */
const MESSAGE_SHARE = 50;
const MESSAGES_A_SEED = 200;
const REQUEST_SHARE = 100;
const REQUESTS_A_SEED = 300;

async function main(): Promise<number> {
  const { values } = parseArgs({ options });
  const numberOf = (name: 'frames' | 'from' | 'messages' | 'requests' | 'seed') =>
    wholeNumber(name, values[name]);
  const [frames = 1_000_000, seed] = [numberOf('frames'), numberOf('seed')];
  if (frames === 0) throw new UsageError('--frames is 0: that tries nothing');
  const first = seed ?? numberOf('from') ?? Math.floor(Date.now() / 1000) * 1000;
  const tally = { tried: 0, read: 0 };
  const found = search(first, seed === undefined ? frames : 1, tally, seed !== undefined);
  const live = await disturbCluster(first, Math.ceil(Math.min(frames, tally.tried) / LIVE_SHARE));
  console.log(
    `${live.damaged} damaged frames reached a cluster, which committed ${live.committed}`,
  );
  const messages = numberOf('messages') ?? Math.ceil(frames / MESSAGE_SHARE);
  const foundInSites = await searchSites(first, seed === undefined ? messages : 1);
  const requests = numberOf('requests') ?? Math.ceil(frames / REQUEST_SHARE);
  const foundInRequests = await searchRequests(first, seed === undefined ? requests : 1);
  return found || foundInSites || foundInRequests ? 1 : 0;
}

/** Returns true when something was found. */
async function searchRequests(first: number, requests: number): Promise<boolean> {
  const tally = { tried: 0, read: 0 };
  for (let seed = first; tally.tried < requests; seed++) {
    try {
      await fuzzRequests(seed, REQUESTS_A_SEED, tally);
    } catch (error) {
      console.log(`npm run tool -- fuzz --seed ${seed}\n  ${(error as Error).stack}`);
      return true;
    }
  }
  console.log(
    `${tally.tried} changed requests reached a member over HTTP; ${tally.read} were answered, ` +
      'and all others were refused with a code',
  );
  return false;
}

/** Returns true when something was found. */
async function searchSites(first: number, messages: number): Promise<boolean> {
  const tally = { tried: 0, read: 0 };
  for (let seed = first; tally.tried < messages; seed++) {
    try {
      await fuzzSites(seed, MESSAGES_A_SEED, tally);
    } catch (error) {
      console.log(`npm run tool -- fuzz --seed ${seed}\n  ${(error as Error).stack}`);
      return true;
    }
  }
  console.log(
    `${tally.tried} changed messages reached sites and observers; ${tally.read} requests were ` +
      'answered, and all other messages were handled or only caused errors with a code',
  );
  return false;
}

/** Returns true when something was found. */
function search(first: number, frames: number, tally: Tally, withStack: boolean): boolean {
  const started = performance.now();
  let shownMs = started;
  let seed = first;
  let finding: string | undefined;
  for (; tally.tried < frames && finding === undefined; seed++) {
    finding = fuzzSeed(seed, tally, withStack);
    if (performance.now() - shownMs < PROGRESS_EVERY_MS) continue;
    shownMs = performance.now();
    console.error(`seed ${seed}: ${tally.tried} frames`);
  }
  const seconds = (performance.now() - started) / 1000;
  const rate = Math.round(tally.tried / seconds);
  console.log(
    `seeds ${first} to ${seed - 1}: ${tally.tried} frames in ${seconds.toFixed(1)} s, ${rate} a ` +
      `second; ${tally.read} could be decoded, and all others only caused errors with a code`,
  );
  if (finding !== undefined) console.log(`npm run tool -- fuzz --seed ${seed - 1}\n  ${finding}`);
  return finding !== undefined;
}

await runCommand(usage, main);
