// Runs three members as three processes, and kills their leaders under load:
// npm run example -- three-processes
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { connect } from 'coxswain/client';
import { KvClient } from 'coxswain/kv';
import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import { Processes } from './processes.ts';
import { Writers } from './writers.ts';

const KILLS = 3;
const BETWEEN_MS = 1000;

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
const root = await mkdtemp(join(tmpdir(), 'coxswain-processes-'));
const processes = await Processes.choose(root);
const urls = [...processes.urls.values()];
const startedMs = performance.now();
const tell = (who: string, text: string) => out.event(performance.now() - startedMs, who, text);

async function killLeader(writers: Writers): Promise<void> {
  await setTimeout(BETWEEN_MS);
  const leader = await processes.leader();
  writers.takeLongestPauseMs();
  tell(leader, `leads, and is killed, with ${writers.confirmed.length} writes confirmed`);
  await processes.kill(leader);
  tell(await processes.leader(), 'leads');
  await processes.start(leader);
  const pauseMs = writers.takeLongestPauseMs().toFixed(0);
  tell(leader, `is back; the longest pause between two confirmations was ${pauseMs} ms`);
}

async function check(keys: KvClient<string>, { confirmed }: Writers): Promise<void> {
  const versions = new Map<string, number>();
  for await (const { content, key, version } of keys.list()) {
    if (content === key) versions.set(key, version);
  }
  const lost = confirmed.find((key) => !versions.has(key));
  if (lost !== undefined) throw new Error(`${lost} is lost`);
  out.proved(`all ${confirmed.length} confirmed writes are stored`);
  const repeated = confirmed.find((key) => versions.get(key) !== 1);
  if (repeated !== undefined) throw new Error(`${repeated} was written more than once`);
  out.proved('each was made once: no key has a second version');
}

try {
  out.title('Three processes', 'Members on disk, over TCP; 16 writers; SIGKILL for the leader.');
  out.section('Start');
  await Promise.all(processes.ids.map((id) => processes.start(id)));
  tell('', `three members are ready; try: npx coxswain status --url ${urls[0]}`);

  out.section('Write, and lose the leader');
  const proposer = await connect({ urls, requestTimeoutMs: 60_000 });
  const keys = new KvClient<string>({ proposer, namespace: 'load' });
  const writers = new Writers(keys);
  for (let round = 0; round < KILLS; round++) await killLeader(writers);
  await writers.stop();

  out.section('What is left?');
  await check(keys, writers);
  await proposer.close();
  const codes = await processes.stopAll();
  if (codes.some((code) => code !== 0)) throw new Error(`they ended with ${codes}`);
  out.proved('the members have ended by themselves, each after it had handed over its leadership');
} finally {
  await processes.stopAll();
  await rm(root, { recursive: true, force: true });
}
