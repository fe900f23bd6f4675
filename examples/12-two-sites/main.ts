// Two sites that write the same keys while they cannot reach each other:
// npm run example -- two-sites
// To keep them running for curl: npm run example -- two-sites --stay
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import type { ShownConflict } from './api.ts';
import { SiteProcess } from './site-process.ts';

const LOOK_MS = 20;
const PATIENCE_MS = 30_000;

type Keys = Readonly<Record<string, unknown>>;
type Edit = readonly [site: SiteProcess, key: string, value: unknown];

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
const root = await mkdtemp(join(tmpdir(), 'coxswain-sites-'));
const secret = randomBytes(16).toString('hex');
const eu = new SiteProcess('eu', { PEER: 'us', SECRET: secret, DATA: join(root, 'eu') });
const us = new SiteProcess('us', { PEER: 'eu', SECRET: secret, DATA: join(root, 'us') });

async function write(...edits: readonly Edit[]): Promise<void> {
  for (const [site, key, value] of edits) {
    await site.write(key, value);
    out.say(`${site.name} writes ${key}: ${JSON.stringify(value)}`);
  }
}

/** Shows what each site answers, side by side. */
async function show(): Promise<readonly [atEu: Keys, atUs: Keys]> {
  const [atEu, atUs] = [await eu.keys(), await us.keys()];
  const names = [...new Set([...Object.keys(atEu), ...Object.keys(atUs)])].sort();
  const rows = names.map((key) => [key, textOf(atEu[key]), textOf(atUs[key])]);
  out.table(['key', 'at eu', 'at us'], rows);
  return [atEu, atUs];
}

/** Waits until both sites have these keys, with the same values. */
async function agree(...names: readonly string[]): Promise<void> {
  const untilMs = performance.now() + PATIENCE_MS;
  for (;;) {
    const [atEu, atUs] = [await eu.keys(), await us.keys()];
    if (isDeepStrictEqual(atEu, atUs) && names.every((name) => name in atEu)) break;
    if (performance.now() > untilMs) {
      await show();
      throw new Error(`the sites still differ after ${PATIENCE_MS} ms`);
    }
    await setTimeout(LOOK_MS);
  }
  const [atEu, atUs] = await show();
  if (!isDeepStrictEqual(atEu, atUs)) throw new Error('the sites differ again');
  out.proved('both sites have the same keys and values');
}

/** A site records the conflicts that it has decided, so both are asked. */
async function checkConflicts(edits: readonly Edit[]): Promise<void> {
  const found = new Map<string, ShownConflict>();
  for (const site of [eu, us]) {
    for (const conflict of await site.conflicts()) found.set(conflict.key, conflict);
  }
  const now = await eu.keys();
  const rows = [...found.values()].map(({ edits, key }) => {
    return [key, textOf(edits['eu']), textOf(edits['us']), textOf(now[key])];
  });
  out.table(['conflict', 'eu wrote', 'us wrote', 'both have now'], rows);
  for (const [{ name }, key, value] of edits) {
    const kept = [now[key], found.get(key)?.edits[name]];
    if (!kept.some((each) => isDeepStrictEqual(each, value))) {
      throw new Error(`the edit of ${key} by ${name} is lost`);
    }
  }
  out.proved('each edit is the current value, or is kept in the record of a conflict');
}

async function readChanges(): Promise<void> {
  const url = `${eu.url}/sync/pull?after=0`;
  const authorization = `Bearer ${secret}`;
  out.say(`curl -H 'authorization: ${authorization}' '${url}'`);
  const response = await fetch(url, { headers: { authorization } });
  if (!response.ok) throw new Error(`${url} answers ${response.status}`);
  const { revision, site, versions } = (await response.json()) as {
    readonly site: string;
    readonly revision: number;
    readonly versions: readonly { readonly key: string; readonly value: unknown }[];
  };
  out.say(`{ "site": "${site}", "revision": ${revision}, "versions": [`);
  for (const { key, value } of versions) {
    out.say(`    { "key": "${key}", "value": ${JSON.stringify(value)}, … },`);
  }
  out.say('], … }');
  if (versions.length === 0) throw new Error('there are no changes');
}

function textOf(value: unknown): string {
  return value === undefined ? '–' : JSON.stringify(value);
}

try {
  out.title('Two sites', 'Two processes, eu and us, each with a folder of its own.');
  await eu.start();
  await us.start(eu.url);

  out.section('Connected', 'Each site writes, and sees what the other one has written.');
  await write([eu, 'tea', { price: 4, stock: 10 }], [us, 'notice', 'Welcome']);
  await agree('tea', 'notice');

  out.section('Cut off', 'Only us calls eu. It stops, so nothing travels in either direction.');
  await us.pause();
  const edits: readonly Edit[] = [
    [eu, 'tea', { price: 5, stock: 10 }],
    [us, 'tea', { price: 4, stock: 7 }],
    [eu, 'notice', 'Closed on Monday'],
    [us, 'notice', 'Sale on Friday'],
    [eu, 'bread', { price: 3, stock: 20 }],
    [us, 'coffee', { price: 6, stock: 5 }],
  ];
  await write(...edits);
  await show();

  out.section('Connected again', 'Different fields are merged. Of two texts, the later one wins.');
  await us.resume();
  await agree('bread', 'coffee');
  await checkConflicts(edits);

  out.section('Killed', 'us is killed with a write that eu does not have, and started again.');
  await us.pause();
  await write([us, 'milk', { price: 2, stock: 8 }]);
  await us.end('SIGKILL');
  await write([eu, 'sugar', { price: 1, stock: 9 }]);
  await us.start(eu.url);
  await agree('milk', 'sugar');

  out.section('Read the changes of a site', 'Any program can, with the secret of a site.');
  await readChanges();

  if (process.argv.includes('--stay')) {
    out.section('Try it', 'Ctrl-C ends it.');
    out.say(`curl -X PUT -d '"Back at noon"' ${eu.url}/shop/notice`);
    out.say(`curl ${us.url}/shop`);
    out.say(`curl -X POST ${us.url}/pause`);
    out.say(`curl ${us.url}/peers`);
    await once(process, 'SIGINT');
  }
  const codes = [await us.end('SIGTERM'), await eu.end('SIGTERM')];
  if (codes.some((code) => code !== 0)) throw new Error(`the sites ended with ${codes}`);
} finally {
  await Promise.all([eu.end('SIGKILL'), us.end('SIGKILL')]);
  await rm(root, { recursive: true, force: true });
}
