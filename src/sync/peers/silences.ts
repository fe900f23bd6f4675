// Persists since when a peer has been silent, so that `expiryMs` keeps running across restarts and
// elections. The leader records the start of a silence, and the next member that the peer contacts
// records its end. A member that misses the peer uses the same record to ask the others. A site
// whose peers keep calling the leader writes nothing.
import type { Clock } from '../../contracts/index.ts';
import type { KvCommand } from '../../kv/index.ts';
import type { SiteLog } from '../../versions/index.ts';
import { metadataWrite, readMetadata } from '../common/metadata-keys.ts';
import { METADATA_NAMESPACE } from '../protocol/index.ts';
import type { PeerSession } from './peer-session.ts';

/** A silence is stored once it has lasted for this fraction of `expiryMs`, or for a day. */
const STORED_FRACTION = 1 / 10;
const DAY_MS = 86_400_000;
const QUESTION = { isSilent: true, isQuestion: true } as const;

interface Silence {
  /** False if the peer has made contact after an earlier silence. */
  readonly isSilent: boolean;
  /** The start of this state, by the wall clock. */
  readonly sinceMs: number;
  /** Any member may ask, also one with a wrong clock, so this silence makes no peer expire. */
  readonly isQuestion?: true;
}

interface SilenceStore {
  readonly clock: Clock;
  readonly log: SiteLog;
  propose(command: KvCommand): Promise<unknown>;
}

/** A lower bound for how long the peer has been silent, according to the stored record. */
export function storedSilenceMs(site: SilenceStore, peer: PeerSession): number {
  const { silence } = read(site, peer);
  return isLasting(silence) ? site.clock.wallMs() - silence.sinceMs : 0;
}

/** Records that the peer is silent, unless it is not or that is already stored. */
export async function recordSilence(
  site: SilenceStore,
  peer: PeerSession,
  expiryMs: number,
): Promise<void> {
  const { clock } = site;
  const { revision, silence } = read(site, peer);
  const ageMs = silence === undefined ? Infinity : clock.wallMs() - silence.sinceMs;
  // If the clock was set back, the silence is counted from now.
  if (isLasting(silence) && ageMs >= 0) return;
  const sinceContactMs =
    peer.lastContactMs === undefined ? Infinity : clock.now() - peer.lastContactMs;
  // A peer may contact only other members. They should not have to correct the record constantly.
  const silentMs = Math.min(Math.abs(ageMs), sinceContactMs);
  if (silentMs < Math.min(expiryMs * STORED_FRACTION, DAY_MS)) return;
  await write(site, peer, { isSilent: true }, revision);
}

/** Stores a silence for another member to end, unless one is already stored. */
export async function askForPeer(site: SilenceStore, peer: PeerSession): Promise<void> {
  const { revision, silence } = read(site, peer);
  if (silence?.isSilent !== true) await write(site, peer, QUESTION, revision);
}

/** True if the peer has contacted some member after this revision, and is not silent again. */
export function hasSilenceEnded(site: SilenceStore, peer: PeerSession, after: number): boolean {
  const { revision, silence } = read(site, peer);
  return silence?.isSilent === false && revision > after;
}

/** Ends a stored silence. If that fails, it is retried at the next contact. */
export function endSilence(site: SilenceStore, peer: PeerSession): void {
  if (peer.isEndingSilence) return;
  const { revision, silence } = read(site, peer);
  if (silence?.isSilent !== true) return;
  peer.isEndingSilence = true;
  const done = () => {
    peer.isEndingSilence = false;
  };
  write(site, peer, { isSilent: false }, revision).then(done, done);
}

function isLasting(silence: Silence | undefined): silence is Silence {
  return silence?.isSilent === true && silence.isQuestion !== true;
}

function keyOf({ site }: PeerSession): string {
  return `silence ${site}`;
}

function read(
  { log }: SilenceStore,
  peer: PeerSession,
): { silence: Silence | undefined; revision: number } {
  const { revision, value: silence } = readMetadata<Silence>(log, keyOf(peer));
  return { silence, revision };
}

async function write(
  site: SilenceStore,
  peer: PeerSession,
  state: Omit<Silence, 'sinceMs'>,
  revision: number,
): Promise<void> {
  const name = { namespace: METADATA_NAMESPACE, key: keyOf(peer) };
  const sinceMs = Math.floor(site.clock.wallMs());
  const writes = [metadataWrite(name.key, { ...state, sinceMs })];
  const conditions = [{ ...name, revision }];
  await site.propose({ type: 'write', by: `sync ${peer.site}`, writes, conditions });
}
