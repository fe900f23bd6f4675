// What messages say about read leases, in the high bits of fields that all releases have. A leader
// of an earlier release only echoes `atMs`, and ignores an acknowledgement of an unknown stream.
import type { AppendAck, ReadLeaseRefusal, ReadReply, ReadRequest } from '../../raft/index.ts';

export const MAX_READ_LEASE_MS = 1000;

/** Bits 42 to 51 of `atMs` are the length of a lease. In a reply, higher numbers are refusals. */
const LENGTH = 2 ** 42;
const REFUSALS: readonly ReadLeaseRefusal[] = ['too-long', 'not-promised', 'unsupported'];
const FIRST_REFUSAL = MAX_READ_LEASE_MS + 1;
/** In `atMs` of a reply: the length is the leader's answer, and not an echo. */
const ANSWERED = 2 ** 52;
/** In `stream`: the low bits are the sender's `boot`, and `match` is what it has received. */
const RECEIPT = 2 ** 52;

/** It is always safe to name an earlier moment, so a clock beyond 139 years is capped. */
export function packReadRequest({ atMs, leaseMs = 0 }: ReadRequest): number {
  return leaseMs * LENGTH + Math.min(atMs, LENGTH - 1);
}

export function unpackReadRequest(request: ReadRequest): ReadRequest {
  const { atMs: field } = request;
  if (field < LENGTH) return request;
  const leaseMs = Math.floor(field / LENGTH);
  return { ...request, atMs: field % LENGTH, ...(leaseMs <= MAX_READ_LEASE_MS && { leaseMs }) };
}

export function packReadReply({ atMs, leaseMs, leaseRefusal }: ReadReply): number {
  const answer = leaseRefusal ? FIRST_REFUSAL + REFUSALS.indexOf(leaseRefusal) : leaseMs;
  return answer === undefined ? atMs : ANSWERED + answer * LENGTH + atMs;
}

export function unpackReadReply(reply: ReadReply): ReadReply {
  const { atMs: field } = reply;
  if (field < LENGTH) return reply;
  const atMs = field % LENGTH;
  const answer = Math.floor((field - ANSWERED) / LENGTH);
  if (field >= ANSWERED && answer < FIRST_REFUSAL) return { ...reply, atMs, leaseMs: answer };
  return { ...reply, atMs, leaseRefusal: REFUSALS[answer - FIRST_REFUSAL] ?? 'unsupported' };
}

/** Returns the fields `stream` and `match`. */
export function packAppendAck({ match, receipt, stream }: AppendAck): readonly number[] {
  return receipt === undefined ? [stream, match] : [RECEIPT + receipt.boot, receipt.received];
}

export function unpackAppendAck(ack: AppendAck): AppendAck {
  if (ack.stream < RECEIPT) return ack;
  const receipt = { boot: ack.stream - RECEIPT, received: ack.match };
  return { ...ack, stream: 0, match: 0, receipt };
}
