// The figures of a run. Latencies are counted in ranges that are 5% wide.
const WIDTH = Math.log(1.05);

export class Figures {
  readonly faults = new Map<string, number>();
  readonly commands = { ok: 0, failed: 0, unknown: 0 };
  reads = 0;
  leasedReads = 0;
  /** The acquisitions and releases that were checked, and the grants to `Locks.run`. */
  lockCalls = 0;
  queuedLocks = 0;
  elections = 0;
  /** How often a process began to run the member of a shared folder. */
  takeovers = 0;
  rounds = 0;
  /** The number of keys whose history took too long to check. */
  undecided = 0;
  /** The longest time in which clients sent commands and none was confirmed. */
  outageMs = 0;
  readonly #startedAt = performance.now();
  readonly #latencies = new Map<number, number>();
  /** Undefined while no clients are active. */
  #confirmedAt: number | undefined;

  /** Clients become active. */
  begin(): void {
    this.#confirmedAt = performance.now();
  }

  /** Clients stop. */
  end(): void {
    this.#silentMs(performance.now());
    this.#confirmedAt = undefined;
  }

  /** Notes a confirmed command. Returns how long there was none before. */
  confirmed(calledAt: number): number {
    const now = performance.now();
    const silentMs = this.#silentMs(now);
    if (this.#confirmedAt !== undefined) this.#confirmedAt = now;
    const range = Math.round(Math.log(Math.max(now - calledAt, 0.01)) / WIDTH);
    this.#latencies.set(range, (this.#latencies.get(range) ?? 0) + 1);
    return silentMs;
  }

  struck(family: string): void {
    this.faults.set(family, (this.faults.get(family) ?? 0) + 1);
  }

  /** The latency in ms that a `share` (from 0 to 1) of the confirmed commands did not exceed. */
  latency(share: number): number {
    let left = this.commands.ok * share;
    for (const [range, count] of [...this.#latencies].sort(([one], [other]) => one - other)) {
      left -= count;
      if (left <= 0) return Math.exp(range * WIDTH);
    }
    return 0;
  }

  lines(): readonly string[] {
    const { failed, ok, unknown } = this.commands;
    const faults = [...this.faults].sort(([one], [other]) => (one < other ? -1 : 1));
    const struck = faults.map(([family, count]) => `${family} ${count}`).join(', ');
    const all = faults.reduce((sum, [, count]) => sum + count, 0);
    const [p50, p99] = [this.latency(0.5), this.latency(0.99)].map((ms) => ms.toFixed(1));
    const minutes = ((performance.now() - this.#startedAt) / 60_000).toFixed(1);
    const changes =
      this.takeovers > 0 ? `${this.takeovers} takeovers` : `${this.elections} elections`;
    return [
      `${minutes} minutes, ${this.rounds} rounds`,
      `${ok} commands acknowledged, ${unknown} with an unknown outcome, ${failed} refused`,
      `${this.reads} linearizable reads`,
      ...(this.leasedReads > 0 ? [`${this.leasedReads} reads were answered by a read lease`] : []),
      ...(this.lockCalls > 0
        ? [`${this.lockCalls} calls of locks, ${this.queuedLocks} of them grants to Locks.run`]
        : []),
      `${all} faults: ${struck || 'none'}`,
      `${changes}, longest outage ${(this.outageMs / 1000).toFixed(1)} s`,
      `latency of a command, faults included: ${p50} ms (p50), ${p99} ms (p99)`,
      ...(this.undecided > 0 ? [`${this.undecided} keys took too long to check`] : []),
    ];
  }
  /** The time since a command was confirmed, or since clients became active. */
  #silentMs(now: number): number {
    const silentMs = now - (this.#confirmedAt ?? now);
    this.outageMs = Math.max(this.outageMs, silentMs);
    return silentMs;
  }
}
