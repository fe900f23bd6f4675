// The machine in the data that make-theatre.ts writes, and how its contents are read. The machine
// has two versions, indexes, an outbox and patches.
import { join } from 'node:path';
import type * as Coxswain from 'coxswain';
import type { Cluster, ClusterOptions } from 'coxswain/cluster';

export const TOKEN = 'the-token-of-the-theatre-which-is-no-secret';

interface Booking {
  email: string;
  seat: number;
  cents: bigint;
  status: string;
}

/** `library` is the main entry point of the build that runs the machine. */
export function versionsOf(library: Pick<typeof Coxswain, 'defineMachine' | 'LargeMap'>) {
  type State = { bookings: Coxswain.LargeMap<Booking> };
  const indexes = { email: 'email', seat: { fields: ['seat'], unique: true } } as const;
  const state = () => ({ bookings: new library.LargeMap<Booking>([], { sorted: true, indexes }) });
  const commands = {
    book({ bookings }: State, seat: number, { enqueue }: Coxswain.GivenContext) {
      const [id, email] = [`größe ${1000 - seat}`, `guest${seat % 3}@例.jp`];
      bookings.set(id, { email, seat, cents: 2n ** 64n, status: 'open' });
      enqueue('charge', id, { key: id });
      enqueue('mail', id, { key: id });
    },
  };
  const outbox = {
    charge: {
      done: ({ bookings }: State, { input, result }: Coxswain.MessageDone<string, string>) =>
        bookings.update(input, (booking) => Object.assign(booking, { status: result })),
    },
    mail: {},
  };
  const queries = {
    all: ({ bookings, ...rest }: State) => ({ ...rest, bookings: [...bookings] }),
    page({ bookings }: State, options: { index?: 'email' | 'seat'; cursor?: string }) {
      const range = bookings.range({ ...options, limit: 3 });
      return { keys: [...range].map(([key]) => key), cursor: range.cursor };
    },
  };
  const First = library.defineMachine({ state, commands, outbox, queries });
  const Second = library.defineMachine({
    previous: First,
    state: () => ({ ...state(), soldBefore: 0 }),
    migrate: ({ bookings }) => ({ bookings, soldBefore: bookings.size }),
    commands,
    outbox,
    queries,
  });
  return { First, Second };
}

export type Theatre = Cluster<{ theatre: ReturnType<typeof versionsOf>['First' | 'Second'] }>;

const ORDERS = [{}, { index: 'email' }, { index: 'seat' }] as const;

/** Calls `/v1/machine-data/MACHINE/PATH`, with POST if there is a body. */
export async function machineData(http: string, path: string, body?: object, machine = 'theatre') {
  const response = await fetch(`http://${http}/v1/machine-data/${machine}/${path}`, {
    headers: { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return (await response.json()) as { version: number; entries: Record<string, unknown>[] };
}

/** Returns plain data that differs if the state, an index, a message or a patch does. */
export async function contentsOf(cluster: Theatre, http: string) {
  await cluster.ready();
  const { all, page } = cluster.machines.theatre;
  const { entries: patches, version } = await machineData(http, 'patches');
  const { entries } = await machineData(http, 'messages');
  // The time of day at which a message is due depends on when the cluster runs.
  const messages = entries.map(({ dueMs: _, ...message }) => message);
  const pages = [];
  for (const order of ORDERS) {
    const { cursor = '' } = await page(order);
    pages.push({ cursor, next: (await page({ ...order, cursor })).keys });
  }
  const contents = { version, state: await all(), messages, patches, pages };
  return JSON.parse(
    JSON.stringify(contents, (_, value) => (typeof value === 'bigint' ? `${value}n` : value)),
  );
}

/** Returns the options of two sites that replicate the namespace `shop`, at four addresses. */
export function siteOptions(
  root: string,
  [euHttp, usHttp, euAddress, usAddress]: readonly string[],
): Record<'eu' | 'us', ClusterOptions> {
  const both = { peerSecret: `${TOKEN}-for-peers`, token: TOKEN, replicate: 'shop' };
  const at = (site: string) => ({ ...both, site, data: join(root, site) });
  return {
    eu: { ...at('eu'), members: `a=${euAddress}`, http: euHttp, peers: `us=http://${usHttp}` },
    us: { ...at('us'), members: `a=${usAddress}`, http: usHttp, peers: `eu=http://${euHttp}` },
  };
}
