// Asks the other members of this site whether a peer calls one of them. A member that misses the
// peer stores a silence, and the next member that the peer contacts stores its end.
import type { Clock } from '../../contracts/index.ts';
import type { KvCommand } from '../../kv/index.ts';
import type { SiteLog } from '../../versions/index.ts';
import { metadataWrite, readMetadata } from '../common/metadata-keys.ts';
import { METADATA_NAMESPACE } from '../protocol/index.ts';
import type { PeerSession } from './peer-session.ts';

const QUESTION = { isSilent: true, isQuestion: true } as const;

interface Silence {
  /** False if the peer has made contact after an earlier silence. */
  readonly isSilent: boolean;
  /** The start of this state, by the wall clock. */
  readonly sinceMs: number;
  /** Without it, a member of 0.8.0 would let the peer expire. */
  readonly isQuestion?: true;
}

interface SilenceStore {
  readonly clock: Clock;
  readonly log: SiteLog;
  propose(command: KvCommand): Promise<unknown>;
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
