// Carries out a plan between two real databases, and checks six rules:
//
// 1. After `caughtUp`, each row is equal in the target or listed as rejected. What cannot work is
//    refused at the start, with a remedy that works (`judge.ts`, `refusals.ts`).
// 2. The application's own writes never fail because of the library (`application.ts`).
// 3. One row, or one table, never holds up the others (`#expectOthers`).
// 4. Every scan ends while a writer never stops (`steady-writer.ts`), and a silent connection is
//    given up (`jumping-clock.ts`).
// 5. After a cutover without findings, the application works on the target (`inspection.ts`), and
//    after `uninstall`, nothing of the stream is left.
// 6. A stream destroys no rows that it has not written: it is refused after a cutover, for a new
//    table with rows, and for a source that has gone back (`#restore`, `#expectOwner`).
//
// A seed fixes every statement, but not when the servers run them. A race may need several replays.
import { Application } from './application.ts';
import { SchemaWriter, type Side } from './create-schema.ts';
import { type Database, type Library, messageOf } from './database.ts';
import { Dice } from './dice.ts';
import { Inspection } from './inspection.ts';
import { Judge } from './judge.ts';
import { Migrations } from './migrations.ts';
import { type Plan, relatedTables, type ServerAction, type Step, type Table } from './plan.ts';
import { TwoWayRun } from './simulate-two-way.ts';
import { quote } from './sql.ts';
import { SteadyWriter } from './steady-writer.ts';
import { Stream } from './stream.ts';
import { Broken, type Fault, World } from './world.ts';

export interface Failure {
  /** `search fails`: a statement of the search itself has failed. */
  readonly fault: Fault | 'search fails';
  readonly message: string;
}

export interface Report {
  readonly failure: Failure | undefined;
  /** How often each thing has happened. */
  readonly events: ReadonlyMap<string, number>;
}

export interface Stage {
  readonly library: Library;
  readonly source: Database;
  readonly target: Database;
}

const HOUR_MS = 3_600_000;
/** If a target refuses more rows, their tables may wait until somebody corrects them. */
const MAX_REJECTED = 100;

export async function simulateTables(
  plan: Plan,
  { library, source, target }: Stage,
  trace: (line: string) => void = () => undefined,
): Promise<Report> {
  const world = new World(plan, source, target, trace);
  const stream = new Stream(world, library);
  const twoWay = plan.twoWay && new TwoWayRun(world, library);
  const cuts = source.line.cuts + target.line.cuts;
  let failure: Failure | undefined;
  try {
    await (twoWay ?? new Run(world, stream)).run();
  } catch (error) {
    const fault = error instanceof Broken ? error.fault : 'search fails';
    failure = { fault, message: messageOf(error) };
  }
  for (const { line } of [source, target]) line.spare();
  await (twoWay ?? stream).stop().catch((error) => {
    failure ??= { fault: 'call hangs', message: messageOf(error) };
  });
  world.count('connections lost', source.line.cuts + target.line.cuts - cuts);
  return { failure, events: world.events };
}

class Run {
  readonly #world: World;
  readonly #stream: Stream;
  readonly #judge: Judge;
  readonly #application: Application;
  readonly #migrations: Migrations;
  readonly #writer: SteadyWriter;
  /** Without a name, another list of tables is another stream, and the earlier one stays. */
  #hasOrphan = false;
  /** The binary log has a `drop table`, at which an earlier stream stops if it comes back. */
  #hasDropped = false;

  constructor(world: World, stream: Stream) {
    this.#world = world;
    this.#stream = stream;
    this.#judge = new Judge(world);
    this.#writer = new SteadyWriter(world, stream);
    this.#application = new Application(world, world.source.application[0]);
    this.#migrations = new Migrations(world, async () => void (await this.#check()));
  }

  async run(): Promise<void> {
    const world = this.#world;
    const { plan } = world;
    for (const side of ['source', 'target'] as const) {
      await world[side].reset();
      const hasTables = side === 'source' || world.hasTarget;
      if (hasTables) await world.run(side, new SchemaWriter(plan, side).createAll());
      await world[side].grant(side);
    }
    for (const event of [plan.target, ...plan.settings]) world.count(`plan: ${event}`);
    for (const trait of plan.tables.flatMap(({ traits }) => traits)) world.count(`table: ${trait}`);
    for (const step of plan.steps) await this.#take(step);
  }

  async #take(step: Step): Promise<unknown> {
    const { action } = step;
    const [world, stream] = [this.#world, this.#stream];
    switch (action) {
      case 'start':
        return stream.start();
      case 'stop':
        world.count('restarts', Number(stream.isRunning));
        return stream.stop();
      case 'check':
        return this.#check();
      case 'copy':
        return (await this.#check()) && stream.call('copy', (sync) => sync.copy());
      case 'verify':
      case 'cut over':
        return this.#inspect(step);
      case 'pass an hour':
        world.trace('an hour passes');
        return stream.pass(HOUR_MS);
      case 'cut source':
      case 'cut target':
        world.trace(`${action} after ${step.count} answers`);
        return world[action === 'cut source' ? 'source' : 'target'].line.cutAfter(step.count);
      case 'silence source':
      case 'silence target':
        world.trace(`${action} after ${step.count} answers`);
        world.count('silences');
        return world[action === 'silence source' ? 'source' : 'target'].line.silenceAfter(
          step.count,
        );
      case 'write steadily':
        return this.#writeSteadily(step);
      case 'roll back':
        return this.#application.write('delete', step, 'rollback');
      case 'commit late':
        return this.#commitLate(step);
      case 'change list':
        return this.#changeList(step);
      case 'break table':
        return this.#breakTable(step);
      case 'restore source':
      case 'restore target':
        return this.#restore(action === 'restore source' ? 'source' : 'target', step);
      case 'restart server':
      case 'purge log':
      case 'fail over':
        return this.#disturb(action, step);
      case 'recreate table':
        return this.#recreate(step);
      case 'uninstall':
        return this.#uninstall();
      case 'insert':
      case 'update':
      case 'change key':
      case 'change parent':
      case 'rotate unique':
      case 'replace':
      case 'delete':
      case 'truncate':
        return this.#application.write(action, step);
      default:
        return this.#migrations.apply(action, step);
    }
  }

  /** The tables that may wait, because the target refuses too many rows. */
  async #findAiling(): Promise<readonly Table[]> {
    const counts = new Map<Table, number>();
    for (const table of this.#world.listed) {
      const mayBeUnfit = this.#world.has('extremes') || table.columns.some(isLimited);
      const rows = mayBeUnfit ? await this.#judge.read('source', table) : new Map();
      counts.set(table, this.#judge.findUnfit(table, rows).size);
    }
    const ailing = this.#world.listed.filter((table) => this.#judge.isTainted(table));
    let rows = 0;
    // Rows that refer to a refused row are refused as well.
    for (const table of ailing) {
      const isBound = table.references.length > 0 || table.columns.some((each) => each.isUnique);
      rows += isBound ? (await this.#judge.read('source', table)).size : (counts.get(table) ?? 0);
    }
    return rows > MAX_REJECTED ? ailing : [];
  }

  /** Returns false if some tables were not judged. */
  async #check(): Promise<boolean> {
    const [world, stream] = [this.#world, this.#stream];
    await stream.start();
    const ailing = await this.#findAiling();
    if (ailing.length > 0) {
      await this.#expectOthers(ailing);
      return false;
    }
    if (this.#isSwept()) {
      await stream.catchUp();
      for (const { line } of [world.source, world.target]) line.spare();
      await stream.catchUp();
      world.trace('an hour passes');
      stream.pass(HOUR_MS);
    }
    const isEqual = await stream.catchUp();
    const tables = world.listed;
    const rejected = await stream.rejected();
    if (isEqual !== (rejected.length === 0)) {
      const verdict = isEqual ? 'resolves' : 'rejects';
      throw new Broken(
        'wrong verdict',
        `caughtUp ${verdict} with ${rejected.length} rejected rows`,
      );
    }
    world.count('rows compared', await this.#judge.compare(tables, rejected));
    world.count('rows rightly rejected', rejected.length);
    world.count('checks');
    return true;
  }

  async #inspect(step: Step): Promise<void> {
    if (!(await this.#check())) return;
    const world = this.#world;
    for (const { line } of [world.source, world.target]) line.spare();
    const inspection = new Inspection(world, this.#stream, this.#judge);
    await (step.action === 'verify' ? inspection.verify(step) : inspection.cutOver());
    await this.#check();
  }

  async #writeSteadily(step: Step): Promise<void> {
    const journal = this.#world.listed.find(({ id }) => id === step.table);
    if (journal !== undefined && (await this.#check())) await this.#writer.run(journal, step);
  }

  #isSwept(): boolean {
    return (this.#world.needsSweep && this.#world.hasBlindSpot) || this.#world.has('timestamps');
  }

  /** The tables that have nothing to do with the ailing ones must become equal. */
  async #expectOthers(ailing: readonly Table[]): Promise<void> {
    const [world, stream] = [this.#world, this.#stream];
    const excused = ailing.flatMap(({ id }) => [...relatedTables(world.tables, id)]);
    const others = world.listed.filter(({ id }) => !excused.includes(id));
    if (others.length === 0) return;
    world.trace(`waiting for ${others.map(({ name }) => name).join(', ')}`);
    let difference = '';
    const areEqual = async () => {
      stream.wake();
      try {
        // The list itself may need the ailing table.
        await this.#judge.compare(others, await stream.rejected().catch(() => []));
        return true;
      } catch (error) {
        if (!(error instanceof Broken)) throw error;
        if (this.#isSwept() && difference === '') stream.pass(HOUR_MS);
        difference = difference === '' || !this.#isSwept() ? error.message : '';
        return false;
      }
    };
    await stream.waitUntil('table held up', areEqual).catch((error) => {
      if (error instanceof Broken) error.message += `; ${difference}`;
      throw error;
    });
    world.count('checks beside a table that cannot be written');
  }

  /** A transaction begins before another one, and commits after the stream has passed both. */
  async #commitLate(step: Step): Promise<void> {
    const world = this.#world;
    if (world.plan.from === 'sqlite' || world.has('timestamps') || !(await this.#check())) return;
    const slow = new Application(world, world.source.application[1]);
    const one = { ...step, count: 1 };
    const statements = await slow.prepare('insert', one, true);
    const later = await this.#application.prepare('insert', { ...one, salt: step.salt + 1 }, true);
    const table = world.table(step.table);
    // Without a column of its own in the key, the second row might wait for the first one.
    const isJoinTable = table?.references.some(({ columns }) =>
      columns.includes(table.key.at(-1) ?? 0),
    );
    if (isJoinTable || statements.length === 0 || !(await slow.send(['begin', ...statements])))
      return;
    try {
      await this.#application.send(later);
      await this.#stream.catchUp();
    } finally {
      await slow.send(['commit']);
    }
    world.count('late commits');
  }

  async #changeList({ table: id }: Step): Promise<void> {
    const world = this.#world;
    const related = relatedTables(world.tables, id);
    if (!world.hasTarget || world.table(id) === undefined) return;
    if (world.unlisted.has(id)) for (const each of related) world.unlisted.delete(each);
    else if (related.size < world.listed.length)
      for (const each of related) world.unlisted.add(each);
    else return;
    await this.#stream.stop();
    if (this.#hasDropped && !world.has('named stream')) this.#stream.passOnce({ onLost: 'resync' });
    // A table that comes back has its old rows.
    if (!world.unlisted.has(id)) this.#stream.passOnce({ deletes: 'sweep' });
    await this.#stream.start();
    this.#hasOrphan ||= !world.has('named stream');
    world.count('changed lists');
  }

  /** A migration reaches only one of the databases, while the application writes to all tables. */
  async #breakTable(step: Step): Promise<void> {
    const [world, stream] = [this.#world, this.#stream];
    const table = world.listed.find(({ id }) => id === step.table);
    if (table === undefined || table.traits.includes('audit table') || !(await this.#check()))
      return;
    // A missing table of the target would be created again.
    const sides =
      world.plan.target === 'createTables'
        ? (['source'] as const)
        : (['source', 'target'] as const);
    const side = sides[new Dice(step.salt).below(sides.length + 1)];
    const rename = (from: string, to: string) =>
      side ? world.run(side, [`alter table ${from} rename to ${to}`]) : undefined;
    const name = quote(world[side ?? 'source'].kind, table);
    stream.listen();
    if (side === undefined) await this.#migrations.addColumn(table, step, ['source']);
    if (side === 'source') await this.#application.write('insert', step);
    await rename(name, 'moved');
    const related = relatedTables(world.tables, table.id);
    for (const { id } of world.tables.filter(
      (each) => side !== 'source' || !related.has(each.id),
    )) {
      await this.#application.write('insert', {
        ...step,
        table: id,
        count: 2,
        salt: step.salt + 1,
      });
    }
    const others = side === 'source' ? [] : await this.#findAiling();
    await this.#expectOthers([table, ...others]);
    await rename('moved', name);
    if (side === undefined) await stream.catchUp(true);
    world.count('broken tables');
  }

  /** The stream must continue by itself, also with changes that it has not read before. */
  async #disturb(action: ServerAction, step: Step): Promise<void> {
    const world = this.#world;
    await this.#stream.start();
    if (!world.readsLog) return;
    // A stream stops if the purged part of the log has rebuilt a table.
    if (action === 'purge log') await this.#check();
    if (new Dice(step.salt).chance(0.5)) await this.#stream.stop();
    for (const write of ['insert', 'delete'] as const) await this.#application.write(write, step);
    world.trace(action);
    await world.source.disturb?.(action);
    await this.#application.write('update', step);
    await this.#check();
    world.count(`server: ${action}`);
  }

  /** In the binary log, a table that was dropped and created again is another source. */
  async #recreate(step: Step): Promise<void> {
    const world = this.#world;
    if (world.readsLog) await this.#stream.start();
    const isListed = world.listed.some(({ id }) => id === step.table);
    if (!(await this.#migrations.apply('recreate table', step)) || !world.readsLog) return;
    this.#hasDropped = true;
    if (!isListed) return;
    await this.#stream.stop();
    await this.#expectStop(true);
    await this.#stream.start();
  }

  /** One side goes back to a dump, and loses rows that the stream has passed on or written. */
  async #restore(side: Side, step: Step): Promise<void> {
    const [world, stream] = [this.#world, this.#stream];
    for (const { line } of [world.source, world.target]) line.spare();
    // A dump of rows without their parents cannot be loaded.
    const isWhole = (await this.#check()) && (await stream.rejected()).length === 0;
    if (!isWhole || world.unlisted.size > 0) return;
    world.trace(`the ${side} is dumped`);
    const restore = await world[side].dump();
    for (const action of ['insert', 'update', 'delete'] as const) {
      await this.#application.write(action, step);
    }
    await this.#check();
    const sync = await stream.start();
    // SQLite is restored within one call, so its stream may also run meanwhile.
    const mayRun = side === 'target' && world.plan.to === 'sqlite';
    if (new Dice(step.salt).chance(0.5) || side === 'source') await stream.stop();
    else if (!mayRun) await sync.pause();
    world.trace(`the ${side} is restored`);
    const readAll = async (each: Side) => {
      const tables = [];
      for (const table of world.listed) tables.push(await this.#judge.read(each, table));
      return JSON.stringify(tables.map((rows) => [...rows].sort()));
    };
    const before = await readAll('source');
    await restore();
    this.#hasDropped ||= side === 'source' && world.readsLog;
    sync.resume();
    if (side === 'source') await this.#expectStop(before !== (await readAll('source')));
    await this.#check();
    world.count(`restores of the ${side}`);
  }

  /** A source that has lost no row may also be followed as before. */
  async #expectStop(hasLostRows: boolean): Promise<void> {
    const [world, stream] = [this.#world, this.#stream];
    const code = await stream.tryStart();
    // The triggers see no `truncate` in MariaDB and MySQL, so the source has no record of it.
    // Timestamps keep no record at all, as the limits say.
    const isUnrecorded = world.needsSweep || world.has('timestamps');
    if (code === undefined && !world.readsLog && (!hasLostRows || isUnrecorded)) return;
    for (const each of [code, await stream.tryStart()]) {
      if (each !== 'ERR_COMPACTED') throw new Broken('rows destroyed', `older source: ${each}`);
    }
    world.count('stops at an older source');
    stream.passOnce({ onLost: 'resync' });
  }

  /** After `uninstall`, the stream is a new one, and the target's rows may be anybody's. */
  async #expectOwner(): Promise<void> {
    const [world, stream] = [this.#world, this.#stream];
    let rows = 0;
    for (const table of world.listed) rows += (await this.#judge.read('target', table)).size;
    if (rows > 0 && !this.#hasOrphan) {
      const code = await stream.tryStart();
      if (code !== 'ERR_SCHEMA') throw new Broken('rows destroyed', `filled target: ${code}`);
      world.count('refusals of a target with rows');
    }
    stream.passOnce({ deletes: 'sweep' });
  }

  async #uninstall(): Promise<void> {
    const [world, stream] = [this.#world, this.#stream];
    await stream.start();
    for (const { line } of [world.source, world.target]) line.spare();
    await stream.call('uninstall', (sync) => sync.uninstall());
    await stream.stop();
    // Only its own `uninstall` removes an abandoned stream from the target.
    const sides = this.#hasOrphan ? await stream.removeOthers() : (['source', 'target'] as const);
    for (const side of sides) {
      const left = await world[side].findInstalled();
      if (left.length > 0) throw new Broken('objects left', `in the ${side}: ${left.join(', ')}`);
    }
    world.count('uninstalls');
    await this.#expectOwner();
  }
}

function isLimited({ type }: Table['columns'][number]): boolean {
  return type === 'checked' || type.startsWith('large');
}
