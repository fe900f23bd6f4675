// Converts the replication streams of sites and databases into samples for the page.
import type { StreamReport } from '../monitor/index.ts';
import type { StreamSample, TruncatedList } from './messages.ts';
import { partOf, short, shortName } from './part.ts';

const MAX_STREAMS = 40;
const MAX_ERRORS = 3;
/** The states that need attention come first. */
const ORDER: readonly StreamSample['state'][] = [
  'stopped',
  'failing',
  'copying',
  'syncing',
  'current',
  'paused',
];

/** Undefined if none is of that kind. */
export function streamSamples(
  streams: readonly StreamReport[],
  wanted: StreamReport['kind'],
): TruncatedList<StreamSample> | undefined {
  const rank = ({ isStalled, refused, state }: StreamReport): number => {
    return isStalled || refused > 0 ? -1 : ORDER.indexOf(state);
  };
  const own = streams.filter(({ kind }) => kind === wanted);
  const sorted = own.sort((one, other) => rank(one) - rank(other));
  return own.length === 0 ? undefined : partOf(sorted, MAX_STREAMS, sampleOf);
}

function sampleOf({ kind: _, peer, reason, recentErrors, ...known }: StreamReport): StreamSample {
  const latest = recentErrors.slice(-MAX_ERRORS).reverse();
  return {
    ...known,
    peer: shortName(peer),
    reason: reason && short(reason),
    errors: latest.map(({ at, message, recordId }) => {
      return { atMs: at, record: shortName(recordId), message: short(message) };
    }),
  };
}
