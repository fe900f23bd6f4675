// The heartbeat of a site that only pushes. Without writes it would send nothing, so its peer would
// report it as lost, and it would not notice that the peer is gone or has lost its data.
import type { Clock } from '../../contracts/index.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import type { SyncStrategy } from '../protocol/index.ts';
import { StreamDriver } from '../strategies/stream-driver.ts';

export interface HeartbeatParts {
  readonly peer: PeerSession;
  readonly clock: Clock;
  readonly random: () => number;
  readonly handshake: (signal: AbortSignal) => Promise<void>;
  readonly onChange: () => void;
}

/** A peer waits a minute for a request. */
const HEARTBEAT_MS = 20_000;
const ONE_CHANGE = { idleMs: 0, revisions: 1 };

export function onlyPush(strategies: readonly SyncStrategy[]): boolean {
  return strategies.length > 0 && strategies.every(({ direction }) => direction === 'push');
}

/** Returns no stream if a strategy pulls. It never connects more often than the pushes would. */
export function heartbeatsFor(
  strategies: readonly SyncStrategy[],
  parts: HeartbeatParts,
): readonly StreamDriver[] {
  const [first] = strategies;
  if (first === undefined || !onlyPush(strategies)) return [];
  const { clock, handshake, onChange, peer, random } = parts;
  const due = () => Math.max(HEARTBEAT_MS, first.due(ONE_CHANGE) ?? 0);
  const exchange = async (_maxKeys: number, signal: AbortSignal) => {
    // The first contact is up to the stream that pushes.
    const quietMs = clock.now() - (peer.lastContactMs ?? Number.POSITIVE_INFINITY);
    if (quietMs >= due() / 2) await handshake(signal);
    return { isMore: false };
  };
  const { batch, direction, maxRetries } = first;
  const strategy = { batch, direction, maxRetries, due };
  return [new StreamDriver(strategy, { exchange, lag: () => ONE_CHANGE, onChange }, clock, random)];
}
