// Measures and prints each step of main.ts. Times count from the beginning of their section.
import type { CoxswainError } from 'coxswain';
import type { ConfigCluster, ConfigNode } from '../client.ts';
import type { ConfigCommand, ConfigResult } from '../config-machine.ts';
import { clean, counted, grouped, type Output, type Row } from './output.ts';

export class Report {
  readonly #out: Output;
  readonly #startedMs = performance.now();
  /** From the first attempt to the acknowledgement, in the order of the acknowledgements. */
  readonly #latenciesMs: number[] = [];
  readonly #changes: Row[] = [];
  #sectionMs = 0;
  #stoppedMs = 0;
  #electedMs = 0;
  /** Retries that found their own value, because the attempt before them had been applied. */
  #appliedTwice = 0;

  constructor(out: Output) {
    this.#out = out;
  }

  beginElection(): void {
    this.#section(
      'Election',
      'Nobody leads yet. The first whose patience ends asks the others for their votes.',
    );
  }

  /** Prints the node's elections and faults as they happen. */
  watch(node: ConfigNode): void {
    const { id } = node.status();
    const tell = (text: string) => this.#tell(id, text);
    node.on('role', ({ role, term }) => {
      if (role === 'pre-candidate') tell('hears no leader: would the others vote for it?');
      if (role === 'candidate') tell(`stands for election in term ${term}`);
      if (role === 'leader') tell(`wins: it leads in term ${term}`);
    });
    node.on('fault', ({ code, message }) => tell(`fails with ${code}: ${message}`));
  }

  beginWriting(keys: number, atOnce: number): void {
    this.#section(
      `Writing ${counted(keys, 'key')}`,
      `${atOnce} at a time, through the members in turn; those that do not lead ask the leader.`,
      'Halfway the leader is stopped, before it can tell anyone. Latency includes every retry.',
    );
  }

  acknowledged(result: ConfigResult, startedMs: number): void {
    this.#latenciesMs.push(performance.now() - startedMs);
    if (result.ok && result.previous !== undefined) this.#appliedTwice++;
  }

  leaderStopped(id: string): void {
    this.#stoppedMs = this.#elapsedMs;
    this.#tell(id, 'is stopped, with half of the keys acknowledged');
  }

  leaderElected(): void {
    this.#electedMs = this.#elapsedMs;
    this.#tell('', `there was no leader for ${(this.#electedMs - this.#stoppedMs).toFixed(0)} ms`);
  }

  allWritten(retriedErrors: readonly CoxswainError[]): void {
    const tookMs = this.#elapsedMs;
    this.#tell('', 'every key is acknowledged');
    this.#tellRetries(retriedErrors);
    const half = Math.ceil(this.#latenciesMs.length / 2);
    const rows = [
      rateOf('before the stop', this.#latenciesMs.slice(0, half), this.#stoppedMs),
      // Most of these keys were sent before the election, so their time says nothing.
      rateOf('after the election', this.#latenciesMs.slice(half)),
      rateOf('in all', this.#latenciesMs, tookMs),
    ];
    this.#out.table(['', 'keys', 'ms', 'keys/s', 'p50 ms', 'p99 ms'], rows, [1, 2, 3, 4, 5]);
  }

  beginReading(): void {
    this.#section('Reading back', 'Linearizable reads see every write acknowledged before them.');
  }

  allRead(keys: number): void {
    const tookMs = this.#elapsedMs.toFixed(0);
    this.#out.proved(`${counted(keys, 'acknowledged key')} read in ${tookMs} ms, none lost`);
  }

  beginReturn(id: string): void {
    this.#section('Return', `${id} starts again: its log is old, its machine empty.`);
  }

  caughtUp(id: string, index: number): void {
    this.#tell(id, `has caught up: ${grouped(index)} entries applied`);
  }

  beginResults(): void {
    this.#section('Results', 'What cannot be done is an answer too, the same on every member.');
  }

  changed(asked: ConfigNode, command: ConfigCommand, result: ConfigResult, isRetry: boolean): void {
    const answer = describeResult(result) + (isRetry ? ', asked again' : '');
    this.#changes.push([asked.status().id, describeCommand(command), answer]);
  }

  allChanged(): void {
    this.#out.table(['asked', 'command', 'result'], this.#changes);
  }

  beginComparison(): void {
    this.#section('Comparison', 'Same log, same machine: every member must hold the same state.');
  }

  /** `digests` are in the order of the cluster's ids. */
  allEqual(cluster: ConfigCluster, digests: readonly (string | undefined)[]): void {
    const rows = cluster.ids.map((id, at) => {
      const { applied, role } = cluster.node(id).status();
      return [id, role, String(applied), String(digests[at]).slice(0, 32)];
    });
    this.#out.table(['member', 'role', 'applied', 'digest'], rows, [2]);
    this.#out.proved(`all ${rows.length} machines are equal`);
    const seconds = ((performance.now() - this.#startedMs) / 1000).toFixed(1);
    this.#out.end(`Done in ${seconds} s: one leader lost, nothing acknowledged with it.`);
  }

  get #elapsedMs(): number {
    return performance.now() - this.#sectionMs;
  }

  #section(heading: string, ...why: readonly string[]): void {
    this.#out.section(heading, ...why);
    this.#sectionMs = performance.now();
  }

  #tell(who: string, text: string): void {
    this.#out.event(this.#elapsedMs, who, text);
  }

  #tellRetries(errors: readonly CoxswainError[]): void {
    const counts = new Map<string, number>();
    for (const { code, outcome } of errors) {
      const text = `${code}, outcome ${outcome}`;
      counts.set(text, (counts.get(text) ?? 0) + 1);
    }
    this.#out.say(`${counted(errors.length, 'proposal')} came back and went to another member:`);
    for (const [text, count] of counts) this.#out.say(`${grouped(count).padStart(7)}  ${text}`);
    const twice = counted(this.#appliedTwice, 'key');
    this.#out.say(`${twice} had been set by the first attempt: once more does no harm.`);
  }
}

/** One row of the table of throughput and latency. */
function rateOf(name: string, latenciesMs: readonly number[], tookMs?: number): Row {
  const sorted = [...latenciesMs].sort((a, b) => a - b);
  const keys = sorted.length;
  const rate = keys === 0 || tookMs === undefined ? '-' : grouped((keys / tookMs) * 1000);
  return [
    name,
    grouped(keys),
    tookMs?.toFixed(0) ?? '-',
    rate,
    rank(sorted, 0.5),
    rank(sorted, 0.99),
  ];
}

function rank(sorted: readonly number[], share: number): string {
  return sorted[Math.ceil(sorted.length * share) - 1]?.toFixed(1) ?? '-';
}

function describeCommand(command: ConfigCommand): string {
  const text = `${command.type} ${clean(command.key, 40)}`;
  return command.type === 'delete' ? text : `${text} = ${JSON.stringify(command.value)}`;
}

function describeResult(result: ConfigResult): string {
  if (!result.ok) return `rejected: ${result.reason}`;
  const { previous, revision } = result;
  const was = previous === undefined ? 'new' : `was ${clean(JSON.stringify(previous), 20)}`;
  return `revision ${revision}, ${was}`;
}
