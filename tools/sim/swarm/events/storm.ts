// Plays the events of a plan: waits for the moment of each event, and chooses its hosts.
import { Random } from '../../../../src/testkit/simulator/plan/random.ts';
import { ACTIONS, CLUSTER_WIDE, type Kind, type PlannedEvent } from '../plans/plan.ts';
import { describeEvent } from '../plans/plan-text.ts';
import type { Host } from '../world/host.ts';
import { READ_LEASE_MS } from '../world/member-options.ts';
import type { World } from '../world/world.ts';
import { DAMAGE_HANDLERS } from './damage.ts';
import { FAULT_HANDLERS } from './faults.ts';
import { operatorHandlers } from './operator.ts';
import { REQUEST_HANDLERS } from './requests.ts';
import type { Handlers, Strike } from './strike.ts';
import { copyWreck, type Wreck } from './wreck.ts';

const ON_WORKERS: readonly Kind[] = ['crash', 'restart', 'isolate', 'freeze', 'clock-step'];
const LINE_WAIT_MS = 15_000;

export class Storm {
  readonly wrecks: Wreck[] = [];
  readonly #world: World;
  readonly #handlers: Handlers = {
    ...FAULT_HANDLERS,
    ...DAMAGE_HANDLERS,
    ...REQUEST_HANDLERS,
    ...operatorHandlers(),
    salvage: async (strike) => this.wrecks.push(copyWreck(strike)),
  };
  /** The host of the latest event, or of the line for which an event has waited. */
  #latest: string | undefined;

  constructor(world: World) {
    this.#world = world;
  }

  /** Resolves when all events are over. */
  async play(): Promise<void> {
    await Promise.all(this.#world.plan.events.map((event) => this.#play(event)));
  }

  async #play(event: PlannedEvent): Promise<void> {
    const world = this.#world;
    const { kind, seed, variant } = event;
    const random = new Random(seed, 'event');
    const [lagMs, gapMs] = [random.pick([0, 4, 40, 400]), random.pick([0, 6, 300])];
    await world.wait(event.atMs);
    if (event.waits) {
      this.#latest = (await world.nextUnusualLine(LINE_WAIT_MS)) ?? this.#latest;
      await world.wait(lagMs);
    }
    if (world.has('read-leases')) {
      // The event must meet leases that are held, and writes that their holders could miss.
      world.rushUntilMs = world.now + 4 * READ_LEASE_MS;
      await world.wait(1.5 * READ_LEASE_MS);
    }
    const isAction = kind in ACTIONS;
    const isWide = CLUSTER_WIDE.includes(kind);
    const hosts = this.#choose(event, random).slice(0, isAction || isWide ? 1 : undefined);
    if (!isWide) this.#latest = hosts[0]?.id;
    const strikes = hosts.map(async (host, at) => {
      await world.wait(at * gapMs);
      world[isAction ? 'note' : 'disturb'](`EVENT ${describeEvent(event, host.id)}`);
      world.history.events.push({ kind, variant, host: host.id, atMs: world.now });
      await this.#strike({ world, event, host, isFirst: at === 0, random: new Random(seed, kind) });
    });
    await Promise.all(strikes);
    if (kind === 'add-member') this.#latest = world.members.at(-1)?.id;
  }

  #strike<K extends Kind>(strike: Strike<K>): Promise<unknown> {
    return this.#handlers[strike.event.kind](strike);
  }

  #choose({ kind, target }: PlannedEvent, random: Random): Host[] {
    const { everyone, leader } = this.#world;
    const hosts = random.shuffle(
      everyone.filter(({ isMember }) => isMember || ON_WORKERS.includes(kind)),
    );
    const members = hosts.filter(({ isMember }) => isMember);
    if (target === 'all') return hosts;
    if (target === 'majority') return members.slice(0, Math.floor(members.length / 2) + 1);
    const preferred = {
      leader,
      follower: members.find((host) => host !== leader && host.faults.length === 0),
      same: members.find(({ id }) => id === this.#latest),
      any: hosts[0],
    }[target];
    return preferred === undefined ? members.slice(0, 1) : [preferred];
  }
}
