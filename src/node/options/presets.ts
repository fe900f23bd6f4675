// Timeouts for common kinds of networks.

/**
 * The heartbeat interval and election timeout for one kind of network.
 *
 * @category Options
 */
export interface TimingPreset {
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: readonly [min: number, max: number];
}

/**
 * Timeouts for common networks: `RaftNode.open({ ...presets.lan, … })`.
 *
 * @category Building blocks
 */
export const presets: Readonly<Record<'lan' | 'wan', TimingPreset>> = {
  /** Members in one data centre, whose event loops are never blocked for long. */
  lan: { heartbeatMs: 50, electionTimeoutMs: [150, 300] },
  /** Members in different regions. */
  wan: { heartbeatMs: 500, electionTimeoutMs: [5000, 10_000] },
};
