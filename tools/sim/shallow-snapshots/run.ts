// Runs members whose machines keep their state in a database, with shallow snapshots. Processes
// end, the power fails, and databases vanish or are replaced by older copies. After a last
// blackout, each member must have everything that any caller was told.
import type { CoxswainError } from '../../../src/errors.ts';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { MemoryNetwork } from '../../../src/memory/index.ts';
import { ManualClock } from '../../../src/testkit/manual-clock.ts';
import { Random } from '../../../src/testkit/simulator/index.ts';
import type { BrokenRule, NodesLine } from '../disk/nodes/index.ts';
import { ListCallers } from './callers.ts';
import { type DatabaseState, NO_STATE } from './database.ts';
import { DatabaseMember, type ShallowWorld } from './member.ts';
import { ELECTION_MS, type ShallowPlan } from './plan.ts';

export interface ShallowReport {
  readonly plan: ShallowPlan;
  readonly broken: BrokenRule | undefined;
  readonly simulatedMs: number;
  /** The number of commands that were confirmed. */
  readonly checked: number;
  readonly counts: ReadonlyMap<string, number>;
}

const CALLERS = 3;
const STEP_MS = 50;
const HEALING_MS = 120_000;

export async function simulateShallow(
  plan: ShallowPlan,
  trace?: (line: NodesLine) => void,
): Promise<ShallowReport> {
  await loadChecksum();
  const counts = new Map<string, number>();
  const run = new ShallowRun(plan, (line) => {
    counts.set(line.what, (counts.get(line.what) ?? 0) + 1);
    trace?.(line);
  });
  await run.toTheEnd();
  const { broken, callers, clock } = run;
  return { plan, broken, simulatedMs: clock.now(), checked: callers.judge.confirmed, counts };
}

class ShallowRun implements ShallowWorld {
  readonly plan: ShallowPlan;
  readonly ids: readonly string[];
  readonly clock = new ManualClock();
  readonly network: MemoryNetwork;
  readonly callers: ListCallers;
  isCalm = true;
  broken: BrokenRule | undefined;
  readonly #members: readonly DatabaseMember[];
  readonly #draw: Random;
  readonly #said: (line: NodesLine) => void;
  /** The database that was taken away last. Only one member at a time lacks its state. */
  #lost: { readonly member: DatabaseMember; readonly state: DatabaseState } | undefined;
  readonly #olderCopies = new Map<DatabaseMember, DatabaseState>();

  constructor(plan: ShallowPlan, said: (line: NodesLine) => void) {
    this.plan = plan;
    this.ids = [...'abcde'].slice(0, plan.members);
    this.network = new MemoryNetwork({ clock: this.clock, seed: plan.seed });
    this.#members = this.ids.map((id) => new DatabaseMember(id, this));
    this.callers = new ListCallers(this, this.#members);
    this.#draw = new Random(plan.seed, 'faults of databases');
    this.#said = said;
  }

  async toTheEnd(): Promise<void> {
    const { clock, network, plan } = this;
    for (const member of this.#members) void member.start();
    await this.#readAll();
    this.isCalm = false;
    Object.assign(network, { drop: plan.drop, delayMs: [0, 5] });
    for (let caller = 0; caller < CALLERS; caller++) void this.callers.call();
    this.#startFaults();
    const endMs = clock.now() + plan.durationMs;
    while (clock.now() < endMs && this.broken === undefined) await clock.advance(STEP_MS);
    this.isCalm = true;
    Object.assign(network, { drop: 0 });
    network.heal();
    await this.#readAll();
    for (const member of this.#members) member.end(true, 'the last blackout');
    await this.#judge(await this.#readAll());
    await this.#until('a member keeps a whole snapshot that nobody needs', () =>
      this.#members.every((member) => !hasCopy(member)),
    );
  }

  say(what: string, member: string, detail?: string): void {
    this.#said({ atMs: this.clock.now(), what, member, detail });
  }

  stopped(member: DatabaseMember, { code, message }: CoxswainError): void {
    const isRefused = code === 'ERR_STORE_CORRUPT' && message.includes("machine's own data");
    if (isRefused && this.ids.length === 1 && this.#lost !== undefined) {
      this.say('refuses its database, which is put back', member.id);
      member.database.reset(this.#lost.state);
      this.#lost = undefined;
    } else if (code !== 'ERR_DISK_FULL') this.#fail(`${member.id} stops: ${code}: ${message}`);
    member.end(false, code);
  }

  #startFaults(): void {
    const { rates } = this.plan;
    this.#repeat(rates.end, (member) => {
      if (this.#draw.chance(0.3)) void member.close();
      else member.end(this.#draw.chance(0.5), 'at random');
    });
    this.#repeat(rates.blackout, () => {
      for (const member of this.#members) member.end(true, 'blackout');
    });
    this.#repeat(rates.cut, ({ id }) => {
      this.network.isolate(id);
      this.clock.after(this.#draw.exponential(4 * ELECTION_MS), () => this.network.heal(id));
    });
    this.#repeat(rates.lose, (member) => this.#loseDatabase(member));
    this.#repeat(rates.backup, (member) => void this.callers.backUp(member));
  }

  #repeat(rate: number, happen: (member: DatabaseMember) => void): void {
    if (rate === 0) return;
    this.clock.after(this.#draw.exponential(1000 / rate), () => {
      if (this.isCalm) return;
      happen(this.#draw.pick(this.#members));
      this.#repeat(rate, happen);
    });
  }

  #loseDatabase(member: DatabaseMember): void {
    const lost = this.#lost;
    if (lost && lost.member.database.synced.position.index < lost.state.position.index) return;
    const { database } = member;
    member.end(false, 'loses its database');
    const older = this.#draw.chance(0.5) ? this.#olderCopies.get(member) : undefined;
    this.#lost = { member, state: database.state };
    this.#olderCopies.set(member, database.state);
    database.reset(older ?? NO_STATE);
    this.say(older === undefined ? 'has no database' : 'has an older database', member.id);
  }

  /** Waits until each member has answered a linearizable read. */
  async #readAll(): Promise<ReadonlyMap<string, readonly string[]>> {
    const lists = new Map<string, readonly string[]>();
    await this.#until('not all members answer reads', () => {
      for (const { id, node } of this.#members.filter((member) => !lists.has(member.id))) {
        const least = this.callers.judge.confirmedLength;
        const read = node?.read().then((list) => {
          lists.set(id, list);
          this.callers.judge.saw(`a read on ${id} in the calm`, list, least);
        });
        read?.catch(() => undefined);
      }
      return lists.size === this.ids.length;
    });
    return lists;
  }

  async #judge(lists: ReadonlyMap<string, readonly string[]>): Promise<void> {
    await this.callers.readBackups();
    // A command whose caller got no answer may be committed between two of the last reads.
    const [longest = []] = [...lists.values()].sort((one, other) => other.length - one.length);
    const complaint = this.callers.judge.judge(longest);
    if (complaint !== undefined) this.#fail(complaint);
  }

  async #until(complaint: string, isSo: () => boolean): Promise<void> {
    const endMs = this.clock.now() + HEALING_MS;
    while (this.broken === undefined && !isSo()) {
      if (this.clock.now() >= endMs) this.#fail(complaint);
      await this.clock.advance(STEP_MS);
    }
  }

  #fail(message: string): void {
    this.broken ??= { atMs: this.clock.now(), message };
  }
}

/** Only a whole snapshot has the JSON of a database's state. */
function hasCopy({ disk }: DatabaseMember): boolean {
  return disk.paths.some((path) => {
    const content = path.endsWith('.snapshot') ? disk.get(path) : undefined;
    return content instanceof Uint8Array && Buffer.from(content).includes('"commands"');
  });
}
