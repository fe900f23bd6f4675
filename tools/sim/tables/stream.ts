// The replication under test, used through its public API alone.
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { RejectedRow, SyncTablesOptions, TableOptions, TableSync } from 'coxswain/databases';
import { type Database, fieldOf, type Library, messageOf } from './database.ts';
import { JumpingClock } from './jumping-clock.ts';
import { convertersOf } from './meanings.ts';
import { filterOf, type Kind, type Table } from './plan.ts';
import { findCause, hasRemedy, runRemedy } from './refusals.ts';
import { quote } from './sql.ts';
import { Broken, type Fault, type World } from './world.ts';

const MAX_REMEDIES = 12;
/** After so many failed attempts without a cut, the next one would fail as well. */
const MAX_ERRORS = 10;
/** Shorter than the time for which InnoDB waits for a lock, so that such a stall is a failure. */
const MAX_WAIT_MS = 45_000;
/** No plan has nearly as many rows, so a copy that has written more goes round in circles. */
const MAX_RECORDS = 50_000;
const HOUR_MS = 3_600_000;
const TICK_MS = 10;
/** Longer than any interval at which the library tries something again. */
const RETRY_MS = 61_000;

/** The types for which the guide says that the binary log is refused. */
const UNREADABLE_KEY = /a key without the type (time\b|float|double|set|inet|enum\(.*[?\\])/;

type Source = ReturnType<Database['forLibrary']>;

/** Lets the application write before each call. SQLite does both at once. */
function withWriter(world: World, source: Source): Source {
  if ('transact' in source) {
    const transact: typeof source.transact = (mode, work) => {
      void world.beforeSourceCall?.();
      return source.transact(mode, work);
    };
    return { ...source, transact };
  }
  const connect = async () => {
    await world.beforeSourceCall?.();
    return source.connect();
  };
  return { ...source, connect };
}

function optionsOf(kind: Kind, table: Table): string | TableOptions {
  const column = filterOf(table);
  if (column === undefined) return table.name;
  const where = column.id % 2 === 0 ? { [column.name]: 1 } : `${quote(kind, column)} < 2`;
  return { from: table.name, where };
}

function inTime<T>(name: string, call: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Broken('call hangs', name)), MAX_WAIT_MS);
    call.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

export class Stream {
  readonly #world: World;
  readonly #library: Library;
  readonly #clock = new JumpingClock();
  #sync: TableSync | undefined;
  /** Options that only the next start gets. */
  #once: Pick<SyncTablesOptions, 'deletes' | 'onLost'> = {};
  /** The last warning or error. */
  #complaint = '';
  /** Whether the library has refused the source's blind spot, which is accepted from then on. */
  #isSwept = false;
  /** The same for an ambiguous pair of types, whose meaning is named from then on. */
  #hasConverters = false;
  /** The converters that the tables needed at the last start. */
  #needed = '';

  constructor(world: World, library: Library) {
    this.#world = world;
    this.#library = library;
    for (const { line } of [world.source, world.target]) line.onSilence = () => this.#clock.hurry();
  }

  get isRunning(): boolean {
    return this.#sync !== undefined;
  }

  pass(ms: number): void {
    this.#clock.aheadMs += ms;
  }

  #options(): SyncTablesOptions {
    const world = this.#world;
    const hasOldCharset = world.has('old charset');
    const open = (side: 'source' | 'target') =>
      world[side].forLibrary(this.#library, {
        isPlain: world.has(`plain ${side} role`),
        hasOldCharset,
        readsLog: side === 'source' && world.readsLog,
      });
    const chosen = {
      tables: world.listed.map((table) => optionsOf(world.plan.from, table)),
      ...(world.has('named stream') && { name: 'search' }),
      ...(world.has('notify') && { notify: true }),
      ...(world.has('timestamps') && { capture: 'timestamps' as const }),
      ...(this.#hasConverters && { convert: convertersOf(world) }),
      ...(world.hasMysqlTriggers && { capture: 'triggers' as const }),
      ...(this.#isSwept && { sweepMs: HOUR_MS }),
      ...(world.plan.target === 'createTables' && { createTables: true }),
      ...this.#once,
    };
    world.trace(`syncTables(${JSON.stringify(chosen)})`);
    const complain = (_: unknown, message: string) => {
      this.#complaint = message;
      world.trace(`  logged: ${message}`);
    };
    const logger = {
      debug: () => undefined,
      info: () => undefined,
      warn: complain,
      error: complain,
    };
    const { pollMs } = world.plan;
    return {
      ...chosen,
      from: withWriter(world, open('source')),
      to: open('target'),
      pollMs,
      logger,
      clock: this.#clock,
    };
  }

  #cuts(): number {
    return this.#world.source.line.cuts + this.#world.target.line.cuts;
  }

  /** A call that has lost its connection is made again. */
  async #survive<T>(call: () => Promise<T>): Promise<T> {
    // A pool needs a moment to drop the connections that have just been reset.
    await nextTurn();
    for (;;) {
      const cuts = this.#cuts();
      try {
        return await call();
      } catch (error) {
        if (this.#cuts() === cuts || error instanceof Broken) throw error;
        await sleep(TICK_MS);
      }
    }
  }

  async start(): Promise<TableSync> {
    const world = this.#world;
    const needed = JSON.stringify(convertersOf(world));
    if (this.#sync !== undefined && needed !== this.#needed) await this.stop();
    this.#hasConverters ||= this.#needed !== '' && needed !== this.#needed;
    this.#needed = needed;
    for (let remedies = 0; this.#sync === undefined; remedies++) {
      try {
        this.#sync = await this.#survive(() =>
          inTime('syncTables', this.#library.syncTables(this.#options())),
        );
      } catch (error) {
        if (error instanceof Broken) throw error;
        const message = messageOf(error);
        world.trace(`  ${fieldOf(error, 'code')}: ${message}`);
        if (world.readsLog && UNREADABLE_KEY.test(message)) {
          world.readsLog = false;
          world.count('keys that need triggers');
          continue;
        }
        if (world.hasBlindSpot && !this.#isSwept && message.includes('the option sweepMs')) {
          this.#isSwept = true;
          world.count('blind spots accepted');
          continue;
        }
        if (!this.#hasConverters && message.includes('the option convert')) {
          this.#hasConverters = true;
          world.count('meanings named');
          continue;
        }
        const side =
          fieldOf(error, 'code') === 'ERR_SCHEMA' ? findCause(world, message) : undefined;
        if (side === undefined) throw new Broken('schema refused', message);
        if (remedies === MAX_REMEDIES) throw new Broken('remedy fails', `again: ${message}`);
        await runRemedy(world, side, message);
      }
    }
    world.hasTarget = true;
    this.#once = {};
    return this.#sync;
  }

  passOnce(options: Pick<SyncTablesOptions, 'deletes' | 'onLost'>): void {
    this.#once = { ...this.#once, ...options };
  }

  /** The stream must be stopped. Returns the code with which a start fails, if it does. */
  async tryStart(options: Pick<SyncTablesOptions, 'deletes'> = {}): Promise<unknown> {
    const start = () => this.#library.syncTables({ ...this.#options(), ...options });
    try {
      this.#sync = await this.#survive(() => inTime('syncTables', start()));
      return undefined;
    } catch (error) {
      this.#world.trace(`  ${fieldOf(error, 'code')}: ${messageOf(error)}`);
      return fieldOf(error, 'code');
    }
  }

  async clearCutOver(): Promise<void> {
    const access = { isPlain: false, hasOldCharset: false };
    this.#world.trace('clearCutOver()');
    const target = this.#world.target.forLibrary(this.#library, access);
    await this.#survive(() => this.#library.clearCutOver(target));
  }

  async stop(): Promise<void> {
    const sync = this.#sync;
    this.#sync = undefined;
    if (sync === undefined) return;
    this.#world.trace('close()');
    await inTime('close', sync.close());
  }

  /** Calls a method that must succeed. */
  async call<T>(name: string, call: (sync: TableSync) => Promise<T>): Promise<T> {
    const sync = await this.start();
    if (name !== 'rejected') this.#world.trace(`${name}()`);
    let isSettled = false;
    const result = this.#survive(() => call(sync)).finally(() => {
      isSettled = true;
    });
    const settled = result.catch(() => undefined);
    await this.waitUntil('never catches up', async () => isSettled, settled);
    return result.catch((error) => {
      throw new Broken('call fails', `${name}: ${messageOf(error)}`);
    });
  }

  /** Removes the readers of abandoned streams. Returns the sides on which nothing may be left. */
  async removeOthers(): Promise<readonly 'source'[]> {
    // An earlier build cannot do that.
    if (this.#library.sourceReaders === undefined) return [];
    const access = { isPlain: false, hasOldCharset: false };
    const source = this.#world.source.forLibrary(this.#library, access);
    this.#world.trace("sourceReaders({ remove: 'all' })");
    await this.#survive(() => this.#library.sourceReaders(source, { remove: 'all' }));
    return ['source'];
  }

  rejected(): Promise<readonly RejectedRow[]> {
    return this.call('rejected', (sync) => sync.rejected());
  }

  /** Forgets earlier warnings, so that `catchUp` runs no remedy that is out of date. */
  listen(): void {
    this.#complaint = '';
  }

  /**
   * Returns false if `caughtUp` has rejected for rejected rows. With `needsRemedy`, the target
   * lacks something, and the library has to say what to run.
   */
  async catchUp(needsRemedy = false): Promise<boolean> {
    const sync = await this.start();
    this.#world.trace('caughtUp()');
    const ended = new AbortController();
    let [isDone, isEqual, mayRun] = [false, false, needsRemedy];
    // A call may reject while a table is suspended, and a later one must resolve.
    const ask = async () => {
      while (!isDone && !ended.signal.aborted) {
        try {
          await sync.caughtUp({ signal: ended.signal });
          [isDone, isEqual] = [true, true];
        } catch (error) {
          isDone = fieldOf(error, 'code') === 'ERR_INCOMPLETE';
          if (isDone) return;
          if (!ended.signal.aborted) this.#complaint = messageOf(error);
          this.pass(RETRY_MS);
          await sleep(5 * TICK_MS);
        }
      }
    };
    const condition = async () => {
      if (!mayRun || !hasRemedy(this.#complaint)) return isDone;
      mayRun = false;
      await runRemedy(this.#world, 'target', this.#complaint);
      return isDone;
    };
    await this.waitUntil('never catches up', condition, ask()).finally(() => ended.abort());
    return isEqual;
  }

  /** Makes an idle stream look for changes now, instead of after `pollMs`. */
  wake(): void {
    this.#sync?.caughtUp({ timeoutMs: 1 }).catch(() => undefined);
  }

  /** Waits while the library makes progress. `wake` makes it look at the condition at once. */
  async waitUntil(
    fault: Fault,
    isMet: () => Promise<boolean>,
    wake?: Promise<unknown>,
  ): Promise<void> {
    const sync = await this.start();
    const failures = () => sync.status().errorCount - 2 * this.#cuts();
    const [before, began] = [failures(), performance.now()];
    for (let ticks = 1; !(await isMet()); ticks++) {
      const { reason = this.#complaint, recordsSynced, state } = sync.status();
      const isLate = performance.now() - began > MAX_WAIT_MS || recordsSynced > MAX_RECORDS;
      if (state === 'stopped' || failures() - before > MAX_ERRORS || isLate) {
        throw new Broken(fault, `${state}${isLate ? ' for too long' : ''}: ${reason}`);
      }
      // This ends the backoff after an error.
      if (state === 'retrying') sync.resume();
      if (ticks % 50 === 0) this.pass(RETRY_MS);
      await Promise.race([sleep(TICK_MS), ...(wake === undefined ? [] : [wake])]);
    }
  }
}
