// A state of the whole cluster, as numbers from the catalog, and as a text for a set of known
// states.

export interface ExploredWorld {
  readonly members: readonly number[];
  readonly history: number;
  readonly spent: Spent;
  /**
   * The messages on their way, in ascending order: the order in which they were sent does not
   * matter.
   */
  readonly network: readonly number[];
}

/** How much of the limits was used. */
export interface Spent {
  readonly proposals: number;
  readonly crashes: number;
  readonly repeats: number;
  readonly heartbeats: number;
  /** Bit i stands for the change at place i. */
  readonly changes: number;
  readonly transfers: number;
  readonly reads: number;
  readonly signals: number;
}

export const NOTHING_SPENT: Spent = {
  proposals: 0,
  crashes: 0,
  repeats: 0,
  heartbeats: 0,
  changes: 0,
  transfers: 0,
  reads: 0,
  signals: 0,
};

/**
 * A text that is different for each state, with two characters for each number. It is exact, where
 * a hash could collide.
 */
export function encodeWorld({ history, members, network, spent }: ExploredWorld): string {
  const { changes, crashes, heartbeats, proposals, reads, repeats, transfers } = spent;
  const bounded = proposals + 16 * crashes + 256 * repeats + 4096 * heartbeats;
  const units: number[] = [bounded, changes + 256 * transfers + 4096 * reads, spent.signals];
  for (const number of members) units.push(number & 0xffff, number >>> 16);
  units.push(history & 0xffff, history >>> 16);
  for (const number of network) units.push(number & 0xffff, number >>> 16);
  return String.fromCharCode(...units);
}

export function decodeWorld(text: string, size: number): ExploredWorld {
  const bounded = text.charCodeAt(0);
  const reconfigured = text.charCodeAt(1);
  const numberAt = (at: number) => text.charCodeAt(at) + text.charCodeAt(at + 1) * 0x1_0000;
  const members: number[] = [];
  let at = 3;
  for (; members.length < size; at += 2) members.push(numberAt(at));
  const history = numberAt(at);
  const network: number[] = [];
  for (at += 2; at < text.length; at += 2) network.push(numberAt(at));
  const spent = {
    proposals: bounded & 15,
    crashes: (bounded >>> 4) & 15,
    repeats: (bounded >>> 8) & 15,
    heartbeats: bounded >>> 12,
    changes: reconfigured & 255,
    transfers: (reconfigured >>> 8) & 15,
    reads: reconfigured >>> 12,
    signals: text.charCodeAt(2),
  };
  return { members, history, spent, network };
}
