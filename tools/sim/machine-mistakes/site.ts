// The members of a run, and the release that each of them has.
import type { OwnMachines } from '../../../src/cluster/index.ts';
import { Random } from '../../../src/testkit/simulator/index.ts';
import { StoryRun } from '../swarm/story-run.ts';
import type { LogLine } from '../swarm/world/environment.ts';
import type { Host } from '../swarm/world/host.ts';
import type { HostProcess, OwnParts } from '../swarm/world/host-process.ts';
import type { AuthorsPlan } from './plan.ts';
import type { MemberProcess } from './process.ts';
import { Ledger, type Release, shopOf } from './releases.ts';

export const ELECTION_MS = 400;
/** The machines of a member may take a quarter of this, less its base. */
const MEMORY = { heapBytes: 16 * 1024 * 1024, totalBytes: 2 ** 30 };

export class AuthorsSite extends StoryRun {
  readonly plan: AuthorsPlan;
  readonly draw: Random;
  /** When a member was last down, closing, starting or cut off. */
  disturbedMs = 0;
  /** By host: the release of its latest process, and the errors that this process has logged. */
  readonly #started = new Map<string, { readonly release: Release; readonly errors: string[] }>();
  readonly #away = new Set<Host>();

  constructor(plan: AuthorsPlan) {
    const { delayMs, maxCommandBytes, seed, size, snapshotEvery } = plan;
    const node = {
      electionTimeoutMs: [ELECTION_MS, 2 * ELECTION_MS] as const,
      snapshot: { everyEntries: snapshotEvery, expansionFactor: 0, keepEntries: 5 },
      limits: { maxCommandBytes },
      verifyEveryEntries: 100,
    };
    super({ seed, size, delayMs: [0, delayMs], member: { node, replaceAfterMs: 60_000 } });
    this.plan = plan;
    this.draw = new Random(seed, 'authors');
  }

  /** Includes a process that is closing. */
  get processes(): readonly MemberProcess[] {
    return this.world.members.flatMap(({ id, process }) => {
      const started = this.#started.get(id);
      if (!started || !process?.cluster || !process.backend) return [];
      const { backend, cluster, ended } = process;
      return { ...started, id, cluster, ended, member: backend.member };
    });
  }

  /** True if all members run, are ready, and can reach each other. */
  get isWhole(): boolean {
    const ready = this.processes.filter(({ member }) => member.proposer.isPrepared);
    return this.#away.size === 0 && ready.length === this.plan.size;
  }

  start(host: Host, release: Release): void {
    this.#started.set(host.id, { release, errors: [] });
    this.#away.delete(host);
    this.say(`starts the ${release} release`, host.id);
    host.start();
  }

  kill(host: Host): void {
    this.#leave(host, 'ends');
    host.kill();
  }

  close(host: Host): Promise<void> {
    this.#leave(host, 'closes');
    return host.stop();
  }

  cutOff(host: Host): void {
    this.#leave(host, 'is cut off');
    this.world.network.isolate(host.id);
  }

  heal(host: Host): void {
    this.#away.delete(host);
    this.world.network.heal();
  }

  protected machinesOf({ host: { id }, loop }: HostProcess): OwnMachines {
    const { plan } = this;
    const release = this.#started.get(id)?.release as Release;
    const own = () => loop.now() + id.charCodeAt(0) / (plan.seed % 3 === 0 ? 1 : Infinity);
    return { ledger: Ledger, shop: shopOf(plan, release, { isOdd: plan.odd.includes(id), own }) };
  }

  protected override partsOf(): OwnParts {
    return { memory: MEMORY };
  }

  protected logged({ host, level, message }: LogLine): void {
    if (level === 'error') this.#started.get(host)?.errors.push(message);
  }

  #leave(host: Host, how: string): void {
    this.say(how, host.id);
    this.#away.add(host);
    this.disturbedMs = this.world.now;
  }
}
