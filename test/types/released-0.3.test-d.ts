// A program that was written for 0.3.0. It must keep compiling, so never adapt it to a change.
import {
  type CommandHandlers,
  defineMachine,
  type GivenContext,
  LargeMap,
  type MachineDefinition,
  type MessageHandlers,
  type Outcome,
  type TimerHandlers,
} from 'coxswain';
import { type Cluster, type OwnMachines, openCluster } from 'coxswain/cluster';
import { type ApiHandlerOptions, createHandler } from 'coxswain/http';
import type { StoredConflict, SyncPeerStatus } from 'coxswain/sync';

type Orders = { placedAt: LargeMap<number> };

const mail = (context: GivenContext) => context.enqueue('mail', context.wallMs);
const commands = {
  order({ placedAt }, id: string, { enqueue, wallMs }) {
    placedAt.set(id, wallMs);
    return enqueue('mail', id);
  },
} satisfies CommandHandlers<Orders>;
const timers: TimerHandlers<Orders> = {
  remind: (_, __, context) => mail(context),
  annotated: (_, __: undefined, context: GivenContext) => mail(context),
};
const outbox: MessageHandlers<Orders> = { mail: { failed: (_, __, context) => mail(context) } };
const definition: MachineDefinition<Orders, typeof commands, Record<never, never>> = {
  previous: 1,
  state: () => ({ placedAt: new LargeMap() }),
  migrate: ({ placedAt }, _, { enqueue, wallMs }) => void placedAt.set(enqueue('mail'), wallMs),
  commands,
  timers,
  outbox,
};
export const Shop = defineMachine(definition);

const entry = { index: 1, term: 1, timeMs: 0, wallMs: 0, machineVersion: 1, random: () => 0 };
const effects = { after: () => 1, cancel: () => false };
commands.order({ placedAt: new LargeMap() }, 'a', {
  ...entry,
  ...effects,
  enqueue: () => 'id',
});

// A further outcome would break this table, and a missing one too.
export const ADVICE: Record<Outcome, string> = {
  'not-applied': 'send it again',
  unknown: 'read the state first',
  applied: 'read the result from the state',
};

type Machines = { shop: typeof Shop };

/** A test double with every member, so a new required member of `Cluster` would break it. */
export function doubleOf<M extends OwnMachines>(real: Cluster<M>): Cluster<M> {
  return {
    close: real.close,
    closed: real.closed,
    consume: real.consume,
    deadMessages: real.deadMessages,
    every: real.every,
    handler: real.handler,
    jobs: real.jobs,
    keys: real.keys,
    live: real.live,
    locks: real.locks,
    machines: real.machines,
    namespaces: real.namespaces,
    node: real.node,
    proposer: real.proposer,
    scan: real.scan,
    services: real.services,
    signal: real.signal,
    sync: real.sync,
    transaction: real.transaction,
    ready: async () => undefined,
    [Symbol.asyncDispose]: () => real.close(),
  };
}

export interface NamedCluster<M extends OwnMachines> extends Cluster<M> {
  readonly title: string;
}

export function work(cluster: Cluster<Machines>) {
  cluster.consume('shop', 'mail', () => undefined);
  return [cluster.deadMessages('shop').retryAll(), cluster.scan('shop', 'placedAt')];
}
void work(await openCluster({ data: ':memory:', machines: { shop: Shop } }));

export const respond = (options: ApiHandlerOptions) =>
  createHandler(options).respond(new Uint8Array(), Promise.resolve());

export const troubles = (peer: SyncPeerStatus): number =>
  peer.openConflicts + peer.resolverMismatches.length;

export const needsReview = (record: StoredConflict<string>): boolean =>
  record.guesses.length > 0 ? record.hasLoser : record.isSuperseded;
