// A writer that never stops, and the judge of the fourth rule: every scan ends meanwhile.
//
// It appends rows whenever the library turns to the source, so it is faster than any scan on any
// machine. For the same reason, progress is judged by the number of those calls, not by time.
import { Application } from './application.ts';
import { fieldOf, messageOf } from './database.ts';
import { Dice } from './dice.ts';
import type { Step, Table } from './plan.ts';
import type { Stream } from './stream.ts';
import { Broken, type World } from './world.ts';

/** Far more than the scans of any plan need. */
const MAX_WRITES = 1500;
/** Other steps write smaller ids, and a few that are far larger. */
const FIRST_ID = 1_000_000;
const SCANS = ['copy', 'dry run', 'verify', 'cutOver'] as const;

export class SteadyWriter {
  readonly #world: World;
  readonly #stream: Stream;
  readonly #application: Application;
  /** How many ids were given out, and how many of their rows are committed. */
  #last = 0;
  #committed = 0;

  constructor(world: World, stream: Stream) {
    this.#world = world;
    this.#stream = stream;
    this.#application = new Application(world, world.source.application[1]);
  }

  /** The stream must have caught up, and `journal` must be one of its tables. */
  async run(journal: Table, { count, salt }: Step): Promise<void> {
    const world = this.#world;
    const scan = new Dice(salt).pick(SCANS);
    let writes = 0;
    let failure: unknown;
    let pending: Promise<unknown> = Promise.resolve();
    const write = () => {
      if (failure !== undefined) return pending;
      if (++writes > MAX_WRITES) {
        failure = new Broken('scan never ends', `${scan}, after ${MAX_WRITES} writes`);
      }
      pending = this.#append(journal, 1 + (count % 3)).catch((error) => (failure ??= error));
      return pending;
    };
    await write();
    world.beforeSourceCall = write;
    try {
      await this.#scan(scan, journal);
    } finally {
      world.beforeSourceCall = undefined;
      await pending;
    }
    if (failure !== undefined) throw failure;
    world.count(`under steady writes: ${scan}`);
  }

  async #append({ name }: Table, rows: number): Promise<void> {
    const ids = Array.from({ length: rows }, () => `(${FIRST_ID + this.#last++})`);
    const last = this.#last;
    await this.#application.send([`insert into ${name} (id) values ${ids.join(', ')}`]);
    this.#committed = last;
  }

  async #scan(scan: (typeof SCANS)[number], { name }: Table): Promise<void> {
    const stream = this.#stream;
    if (scan === 'verify') {
      const { equal, rejected } = await stream.call(scan, (sync) => sync.verify());
      if (!equal && rejected === 0) throw new Broken('wrong verdict', 'verify under steady writes');
    } else if (scan === 'cutOver') {
      const code = await stream.call(scan, (sync) =>
        sync.cutOver({ quietMs: 1 }).catch((error) => fieldOf(error, 'code')),
      );
      const isRefused =
        code === 'ERR_CUT_OVER' || code === 'ERR_DATABASE' || code === 'ERR_TIMEOUT';
      if (!isRefused) throw new Broken('wrong verdict', 'cutOver under steady writes');
    } else if (scan === 'dry run') {
      const outcome = await stream.call(scan, (sync) =>
        sync.cutOver({ dryRun: true }).catch(messageOf),
      );
      if (/being written|differs/.test(String(outcome)))
        throw new Broken('wrong verdict', `${outcome}`);
    } else await stream.call(scan, (sync) => sync.copy());
    const due = this.#committed;
    await stream.catchUp();
    const text = `select count(*) from ${name} where id >= ${FIRST_ID} and id < ${FIRST_ID + due}`;
    const arrived = Number((await this.#world.target.admin.select(text))[0]?.[0]);
    if (arrived !== due) throw new Broken('rows differ', `${name} has ${arrived} of ${due} rows`);
  }
}
