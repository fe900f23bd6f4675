// The label on the deletion of an object whose lease has ended. See `kv/state/lease-ends.ts`.
import type { Stamp } from './stamp.ts';
import { dotText } from './vector.ts';

/** The time of the deleted object, and the dot of the write that attached the lease. */
type LeasedWrite = Pick<Stamp, 'dot' | 'hlc'>;
type LeaseLabels = Readonly<Record<string, string>>;

const LABEL = 'leased-write';
const LEASED_WRITE = /^([0-9a-f]{16}) (\S+):(\d{1,15})$/;

export function leasedWriteLabel({ dot, hlc }: LeasedWrite): LeaseLabels {
  return { [LABEL]: `${hlc} ${dotText(dot)}` };
}

export function leasedWriteIn(labels: LeaseLabels | undefined): LeasedWrite | undefined {
  const [, hlc, site, revision] = LEASED_WRITE.exec(labels?.[LABEL] ?? '') ?? [];
  if (hlc === undefined || site === undefined) return undefined;
  return { hlc, dot: { site, revision: Number(revision) } };
}
