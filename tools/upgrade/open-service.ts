// The service that is upgraded, on the library of one build. Its new release also brings version 2
// of its ledger.
import type { RaftNode } from 'coxswain';
import type { Cluster } from 'coxswain/cluster';
import type { KvAnswer, KvClient, KvCommand, KvQuery, KvResult } from 'coxswain/kv';
import { logger } from '../processes/answer-parent.ts';
import { type Book, booksOf } from './books.ts';
import { importFrom } from './builds.ts';
import { type BookName, SHARED } from './journal.ts';
import type { ProcessSettings } from './messages.ts';

type Library = typeof import('coxswain');

interface Ledger {
  append(id: string): Promise<number>;
  size(input: undefined, options: { consistency: 'lease' }): Promise<number>;
  appendV2(id: string): Promise<unknown>;
  ids(input: undefined, options: { consistency: 'local' }): Promise<readonly string[]>;
}

export interface Service {
  readonly cluster: Pick<Cluster, 'every' | 'transaction'>;
  readonly ledger: Ledger;
  book(name: BookName): Book;
  keys(namespace: string): KvClient<unknown>;
  node(): RaftNode<KvCommand, KvResult, KvQuery, KvAnswer> | undefined;
  isReady(): Promise<boolean>;
  close(drain: () => Promise<unknown>): Promise<void>;
}

/** Members and workers of both builds have it, so it stays valid throughout. */
const TOKEN = 'the-token-of-the-rolling-upgrade';

/** A short log, so that a member that was down needs a snapshot from the other build. */
const SNAPSHOT = { keepEntries: 1, keepBytes: 0 };

export async function openService(
  settings: ProcessSettings,
  fail: (error: unknown) => void,
): Promise<Service> {
  const { build, member, site, urls } = settings;
  const library = await importFrom<Library>(build.folder, '.');
  const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(
    build.folder,
    'cluster',
  );
  const machines = {
    ledger: (build.age === 'old' ? ledgerV1 : ledgerV2)(library),
    ...booksOf(library, build),
  };
  const role = member && {
    name: site,
    site,
    id: member.id,
    data: member.data,
    members: member.members,
    http: member.http,
    ...(build.lacksSecret !== true && { secret: member.secret }),
    peers: [member.peer],
    peerSecret: member.secret,
    replicate: SHARED,
    node: { snapshot: SNAPSHOT },
    ...(build.age === 'new' && build.readsByLease && { readLeaseMs: 100 }),
  };
  const cluster = await openCluster({ ...(role ?? { urls }), machines, logger, token: TOKEN });
  cluster.closed.catch(fail);
  return {
    cluster,
    ledger: cluster.machines.ledger as unknown as Ledger,
    book: (name) => cluster.machines[name] as unknown as Book,
    keys: (namespace) => cluster.keys(namespace),
    node: () => cluster.node,
    isReady: async () => (await fetch(`http://${member?.http}/ready`, { method: 'HEAD' })).ok,
    close: (drain) => cluster.close(drain),
  };
}

interface LedgerState {
  readonly ids: string[];
  /** From version 2 on. */
  counts?: Map<string, number>;
}

const state = (): LedgerState => ({ ids: [] });
const append = ({ ids }: LedgerState, id: string) => ids.push(id);
const queries = { ids: ({ ids }: LedgerState) => ids, size: ({ ids }: LedgerState) => ids.length };

function ledgerV1({ defineMachine }: Library) {
  return defineMachine({ strict: true, state, commands: { append }, queries });
}

function ledgerV2(library: Library) {
  const { defineMachine } = library;
  const run = ({ counts, ids }: LedgerState, id: string) => {
    if (counts === undefined) throw new Error('the state was not migrated');
    counts.set(id, ids.push(id));
  };
  const migrate = (ledger: LedgerState) => {
    ledger.counts = new Map();
  };
  const commands = { append, appendV2: { since: 2, run } };
  return defineMachine({ state, previous: ledgerV1(library), migrate, commands, queries });
}
