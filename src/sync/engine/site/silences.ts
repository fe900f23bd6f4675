// Remembers since when a peer is silent, so that `expiryMs` runs on across restarts and elections.
// The asking member stores that a peer has fallen silent, and the member that hears it again stores
// that. A site that hears its peers writes nothing.
import type { Clock } from '../../../contracts/index.ts';
import type { KvCommand } from '../../../kv/index.ts';
import { decodeUtf8, encodeUtf8 } from '../../../lib/encodings.ts';
import type { SiteLog } from '../../../versions/index.ts';
import { METADATA_NAMESPACE } from '../../stream/index.ts';
import type { Peer } from './peer.ts';

/** A silence is stored once it has lasted for this part of `expiryMs`, or for a day. */
const NOTICED_PART = 1 / 10;
const DAY_MS = 86_400_000;

interface Silence {
  /** False: the peer was heard after an earlier silence. */
  readonly isSilent: boolean;
  /** Since when, by the time of day. */
  readonly sinceMs: number;
}

interface Site {
  readonly clock: Clock;
  readonly log: SiteLog;
  propose(command: KvCommand): Promise<unknown>;
}

/** For how long the peer has been silent at least, by what is stored. */
export function storedSilenceMs(site: Site, peer: Peer): number {
  const { silence } = read(site, peer);
  return silence?.isSilent === true ? site.clock.wallMs() - silence.sinceMs : 0;
}

/** Stores that the peer is silent, if it is, and if that is not stored yet. */
export async function noteSilence(site: Site, peer: Peer, expiryMs: number): Promise<void> {
  const { clock } = site;
  const { revision, silence } = read(site, peer);
  const ageMs = silence === undefined ? Infinity : clock.wallMs() - silence.sinceMs;
  // If the clock was set back, the silence is counted from now.
  if (silence?.isSilent === true && ageMs >= 0) return;
  const unheardMs = peer.heardMs === undefined ? Infinity : clock.now() - peer.heardMs;
  // A peer may talk to other members only. They must not have to contradict all the time.
  const silentMs = Math.min(Math.abs(ageMs), unheardMs);
  if (silentMs < Math.min(expiryMs * NOTICED_PART, DAY_MS)) return;
  await write(site, peer, true, revision);
}

/** Ends a stored silence. If that fails, it is tried again when the peer is heard next. */
export function noteContact(site: Site, peer: Peer): void {
  if (peer.isEndingSilence) return;
  const { revision, silence } = read(site, peer);
  if (silence?.isSilent !== true) return;
  peer.isEndingSilence = true;
  const done = () => {
    peer.isEndingSilence = false;
  };
  write(site, peer, false, revision).then(done, done);
}

function keyOf({ site }: Peer): string {
  return `silence ${site}`;
}

function read({ log }: Site, peer: Peer): { silence: Silence | undefined; revision: number } {
  const { content, revision = 0 } = log.latest(METADATA_NAMESPACE, keyOf(peer)) ?? {};
  if (content === undefined) return { silence: undefined, revision: 0 };
  return { silence: JSON.parse(decodeUtf8(content)) as Silence, revision };
}

async function write(site: Site, peer: Peer, isSilent: boolean, revision: number): Promise<void> {
  const name = { namespace: METADATA_NAMESPACE, key: keyOf(peer) };
  const sinceMs = Math.floor(site.clock.wallMs());
  const content = encodeUtf8(JSON.stringify({ format: 1, isSilent, sinceMs }));
  const writes = [{ ...name, content, contentType: 'application/json' }];
  const conditions = [{ ...name, revision }];
  await site.propose({ type: 'write', by: `sync ${peer.site}`, writes, conditions });
}
