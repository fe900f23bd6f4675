// npm run sim -- tables: replicates random tables between real databases, many seeds or one seed
// with its trace. `usage` lists the options.
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { runCommand, UsageError, wholeNumber } from '../command.ts';
import type { Library } from './database.ts';
import { drawPlan } from './draw-plan.ts';
import { drawTwoWayPlan } from './draw-two-way.ts';
import { FEATURES, leaveOut } from './leave-out.ts';
import { KINDS, type Kind, type Plan } from './plan.ts';
import { describePlan, search } from './search.ts';
import type { ServerChoice } from './servers.ts';
import { shrink } from './shrink.ts';
import { Workshop } from './workshop.ts';

const usage = `npm run sim -- tables OPTIONS
  --seeds N [--from F]   searches N seeds (200), from F on (the time of day)
  --failures N           with --seeds: stops after N failures (5)
  --budget SECONDS       with --seeds: begins no seed after that time
  --jobs N               with --seeds: runs N seeds at once (3)
  --only KIND,KIND       with --seeds: skips the seeds with other databases (${KINDS})
  --seed S [--trace]     replays one seed; the trace has every statement
  --minimize S           shrinks a failing seed, and prints the trace of what is left
  --export FILE          with --minimize: writes the small plan to a file
  --plan FILE [--trace]  replays such a plan
  --without A,B          leaves out features, such as 'cascades,rename key,enum'
  --capture binlog|triggers  for all sources in MariaDB and MySQL. Default: the seed chooses
  --two-way              gives every seed two-way tables in PostgreSQL, instead of one in 32
  --build DIR            uses the build in that folder, such as dist, instead of the sources
  --servers own|running  own: starts servers from the installed programs (MYSQLD names MySQL's)
                         running: uses those at PGPORT, MYSQL_PORT and 3306
                         Default: a search prefers the first, a replay the second`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;
const options = {
  seeds: text,
  from: text,
  failures: text,
  budget: text,
  jobs: text,
  only: text,
  seed: text,
  trace: flag,
  minimize: text,
  export: text,
  plan: text,
  without: text,
  'two-way': flag,
  capture: text,
  build: text,
  servers: text,
} as const;

type Values = ReturnType<typeof parseArgs<{ options: typeof options }>>['values'];

async function main(): Promise<number> {
  const { values } = parseArgs({ options });
  const modes = (['seeds', 'seed', 'minimize', 'plan'] as const).filter((name) => name in values);
  if (modes.length > 1) throw new UsageError(`--${modes.join(' and --')} exclude each other`);
  const seed = wholeNumber('seed', values.seed) ?? wholeNumber('minimize', values.minimize);
  const saved = values.plan === undefined ? undefined : readFileSync(values.plan, 'utf8');
  const plan: Plan | undefined =
    seed === undefined ? saved && JSON.parse(saved) : drawer(values)(seed);
  const work =
    plan === undefined ? prepareSearch(values) : (at: Workshop) => replay(at, plan, values);
  const kinds =
    plan === undefined
      ? readKinds(values['two-way'] ? 'postgres' : values.only)
      : [plan.from, plan.to];
  const choices = readChoices(values.servers, plan === undefined);
  const workshop = new Workshop(await loadLibrary(values.build));
  const interrupt = () => {
    workshop.isInterrupted = true;
  };
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  // A reader that stops early must not end the process before its servers.
  process.stdout.removeAllListeners('error').on('error', interrupt);
  try {
    await workshop.open(kinds, choices);
    for (const [kind, reason] of workshop.missing) console.log(`${kind} is skipped: ${reason}`);
    return await work(workshop);
  } finally {
    await workshop.close();
  }
}

function prepareSearch(values: Values): (workshop: Workshop) => Promise<number> {
  const positive = (name: 'seeds' | 'failures' | 'jobs' | 'budget') => {
    const value = wholeNumber(name, values[name]);
    if (value === 0) throw new UsageError(`--${name} is 0: that searches nothing`);
    return value;
  };
  const limits = {
    from: wholeNumber('from', values.from) ?? Math.floor(Date.now() / 1000) * 1000,
    seeds: positive('seeds') ?? 200,
    maxFailures: positive('failures') ?? 5,
    jobs: positive('jobs') ?? 3,
    budgetMs: (positive('budget') ?? Number.POSITIVE_INFINITY) * 1000,
    draw: drawer(values),
    replayOptions: (['build', 'capture', 'without'] as const)
      .map((name) => (name in values ? ` --${name} '${values[name]}'` : ''))
      .concat(values['two-way'] ? ' --two-way' : '')
      .join(''),
  };
  return async (workshop) => ((await search(workshop, limits)) === 0 ? 0 : 1);
}

function drawer({ capture, 'two-way': isTwoWay, without }: Values): (seed: number) => Plan {
  if (capture !== undefined && capture !== 'binlog' && capture !== 'triggers') {
    throw new UsageError(`--capture is ${capture}; accepted: binlog, triggers`);
  }
  const features = without?.split(',') ?? [];
  const unknown = features.find((feature) => !FEATURES.includes(feature));
  if (unknown !== undefined) {
    throw new UsageError(`--without has ${unknown}; accepted: ${FEATURES.join(', ')}`);
  }
  return (seed) => leaveOut(isTwoWay ? drawTwoWayPlan(seed) : drawPlan(seed, capture), features);
}

function readKinds(list: string | undefined): readonly Kind[] {
  return (list?.split(',') ?? KINDS).map((name) => {
    const kind = KINDS.find((each) => each === name);
    if (kind === undefined) throw new UsageError(`--only has ${name}; accepted: ${KINDS}`);
    return kind;
  });
}

function readChoices(choice: string | undefined, isSearch: boolean): readonly ServerChoice[] {
  if (choice === undefined) return isSearch ? ['own', 'running'] : ['running', 'own'];
  if (choice === 'own' || choice === 'running') return [choice];
  throw new UsageError(`--servers is ${choice}; accepted: own, running`);
}

function loadLibrary(build: string | undefined): Promise<Library> {
  if (build === undefined) return import('coxswain/databases');
  return import(pathToFileURL(resolve(build, 'databases/index.js')).href);
}

async function replay(workshop: Workshop, drawn: Plan, values: Values): Promise<number> {
  if (!workshop.canRun(drawn)) return 2;
  const isShrunk = values.minimize !== undefined;
  const plan = isShrunk ? await minimize(workshop, drawn) : drawn;
  if (values.export !== undefined) writeFileSync(values.export, JSON.stringify(plan));
  console.log(describePlan(plan));
  const { failure } = await workshop.run(plan, isShrunk || values.trace ? console.log : undefined);
  console.log(failure === undefined ? 'all rules hold' : `${failure.fault}: ${failure.message}`);
  return failure === undefined ? 0 : 1;
}

async function minimize(workshop: Workshop, plan: Plan): Promise<Plan> {
  const { failure } = await workshop.run(plan);
  if (failure === undefined) return plan;
  return shrink(
    plan,
    async (smaller) =>
      !workshop.isInterrupted && (await workshop.run(smaller)).failure?.fault === failure.fault,
  );
}

await runCommand(usage, main);
