// The memory parts pass the suites that every store and transport must pass; broken ones do not.
import {
  CoxswainError,
  type LogEntry,
  type LogStore,
  type LogWrite,
  MemoryNetwork,
  MemoryStorage,
  type StoredLog,
  type Transport,
} from 'coxswain';
import { type Case, logStoreSuite, ManualClock, transportSuite } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';

async function makeStore(wrap: (store: LogStore) => LogStore = (store) => store) {
  const { log } = new MemoryStorage();
  const store = wrap(log);
  return {
    store,
    reopen: async () => {
      await store.close();
      return store;
    },
    dispose: () => store.close(),
  };
}

async function makeTransports() {
  const clock = new ManualClock();
  const network = new MemoryNetwork({ clock, maxFrameBytes: 100_000 });
  return {
    a: network.transport('a'),
    b: network.transport('b'),
    addresses: { a: 'a', b: 'b' },
    settle: () => clock.settle(),
    reopen: (id: string) => network.transport(id),
    dispose: async () => undefined,
  };
}

describe('MemoryStorage', () => {
  for (const { name, run } of logStoreSuite(() => makeStore())) test(name, run);
});

describe('MemoryNetwork', () => {
  for (const { name, run } of transportSuite(makeTransports)) test(name, run);
});

function changed(change: (write: LogWrite) => LogWrite): (store: LogStore) => LogStore {
  return (store) => ({
    supports: store.supports,
    load: () => store.load(),
    read: (from, until, maxBytes) => store.read(from, until, maxBytes),
    write: (write) => store.write(change(write)),
    close: () => store.close(),
  });
}

function loading(change: (stored: StoredLog) => StoredLog): (store: LogStore) => LogStore {
  return (store) => ({
    ...changed((write) => write)(store),
    load: async () => change(await store.load()),
  });
}

const brokenStores: Readonly<Record<string, (store: LogStore) => LogStore>> = {
  'forgets the hard state': changed(({ hardState: _, ...rest }) => rest),
  'forgets meta': changed(({ meta: _, ...rest }) => rest),
  'loses the last entry of a write': changed((write) =>
    write.entries === undefined ? write : { ...write, entries: write.entries.slice(0, -1) },
  ),
  'closes under a write': (store) => ({
    ...changed((write) => write)(store),
    write: async (write) => {
      await Promise.resolve();
      await store.write(write);
    },
  }),
  'does not compact': changed(({ compactTo: _, ...rest }) => rest),
  'does not reset': changed(({ reset, ...rest }) =>
    reset === undefined ? rest : { ...rest, entries: [] },
  ),
  'compacts an entry too few': changed((write) =>
    write.compactTo === undefined ? write : { ...write, compactTo: write.compactTo - 1 },
  ),
  'forgets the term of its base': loading((stored) => ({
    ...stored,
    base: { index: stored.base.index, term: 0 },
  })),
  'takes the base for its last entry': loading((stored) => ({ ...stored, last: stored.base })),
  'says of what was compacted that it failed': (store) => ({
    ...changed((write) => write)(store),
    read: async (from, until, maxBytes) => {
      try {
        return await store.read(from, until, maxBytes);
      } catch (cause) {
        throw new CoxswainError('ERR_STORE_FAILED', 'it cannot be read', { cause });
      }
    },
  }),
  'does not know its room in numbers': (store) => ({
    ...changed((write) => write)(store),
    health: () => ({ freeBytes: Number.NaN }),
  }),
  'cannot say how it is once it is closed': (store) => {
    let isOpen = true;
    return {
      ...changed((write) => write)(store),
      health: () => {
        if (!isOpen) throw new Error('closed');
        return {};
      },
      close: () => {
        isOpen = false;
        return store.close();
      },
    };
  },
  'does not truncate': changed(({ truncateFrom, ...rest }) =>
    truncateFrom === undefined ? rest : { ...rest, entries: [] },
  ),
};

describe('the log store suite', () => {
  test.each(Object.entries(brokenStores))('fails a store that %s', async (_name, wrap) => {
    const runs = logStoreSuite(() => makeStore(wrap)).map(({ run }) => run());
    const results = await Promise.allSettled(runs);
    expect(results.some((result) => result.status === 'rejected')).toBe(true);
  });
});

async function failuresOf(cases: readonly Case[]): Promise<string[]> {
  const results = await Promise.allSettled(cases.map(({ run }) => run()));
  return results.flatMap((result) => (result.status === 'rejected' ? result.reason.message : []));
}

const reading = (change: (entries: readonly LogEntry[]) => unknown) => (store: LogStore) => ({
  ...changed((write) => write)(store),
  read: (from: number, until: number, most: number) => store.read(from, until, most).then(change),
});

test.each([
  [
    'stores the whole buffer of a body',
    changed((write) => ({
      ...write,
      entries: write.entries?.map((one) => ({ ...one, body: new Uint8Array(one.body.buffer) })),
    })),
    'load(), sizes: expected [ 8, 8, 8 ], got [ 10, 10, 10 ]',
  ],
  [
    'reads terms as text',
    reading((all) => all.map((one) => ({ ...one, term: String(one.term) }))),
    "read(), index and term: expected [ 1, 1 ], got [ 1, '1' ]",
  ],
  [
    'sorts indexes as text',
    reading((all) => all.toSorted((x, y) => `${x.index}`.localeCompare(`${y.index}`))),
    'read(6, 301), bodies',
  ],
  [
    'keeps its first meta',
    (store: LogStore) => {
      let meta: Uint8Array | undefined;
      return changed((write) => {
        meta ??= write.meta;
        return { ...write, meta };
      })(store);
    },
    'load(), meta: expected [ 1, 2, 255 ], got [ 9 ]',
  ],
  [
    'reads beyond its end',
    (store: LogStore) => ({ ...changed((write) => write)(store), read: async () => [] }),
    'read(1, 3), which goes beyond the last entry, must reject with ERR_STORE_FAILED',
  ],
  [
    'throws',
    loading(() => JSON.parse('')),
    'load() has failed: Unexpected end of JSON input\nThe duty: a new store is empty.',
  ],
])('the log store suite names the call of a store that %s', async (_name, wrap, message) => {
  expect((await failuresOf(logStoreSuite(() => makeStore(wrap)))).join()).toContain(message);
});

describe('the transport suite', () => {
  const sending =
    (change: (parts: readonly Uint8Array[], hasRestarted: boolean) => unknown) => async () => {
      const under = await makeTransports();
      let hasRestarted = false;
      for (const transport of [under.a, under.b]) {
        const send = transport.send.bind(transport);
        transport.send = (to, parts, lane) => {
          const sent = change(parts, hasRestarted) as Uint8Array[] | undefined;
          return sent !== undefined && send(to, sent, lane);
        };
      }
      const reopen = (id: string): Transport => {
        hasRestarted = true;
        return under.reopen(id);
      };
      return { ...under, reopen };
    };

  test.each([
    [
      'loses the high bit',
      sending((parts) => parts.map((part) => part.map((byte) => byte & 127))),
      'receive() got other bytes',
    ],
    [
      'sends whole buffers',
      sending((parts) => parts.map(({ buffer }) => new Uint8Array(buffer))),
      "got [ 'a: 0,1,2,3,0' ]",
    ],
    [
      'never reconnects',
      sending((parts, hasRestarted) => (hasRestarted ? undefined : parts)),
      'must reconnect by itself',
    ],
  ])('fails a transport that %s', async (_name, make, message) => {
    expect((await failuresOf(transportSuite(make, { reconnectMs: 1 }))).join()).toContain(message);
  });

  test('fails a transport that reports every frame as arriving', async () => {
    const make = async () => {
      const pair = await makeTransports();
      const open = pair.b.open.bind(pair.b);
      pair.b.open = (self, receive, _gone, arriving) =>
        open(self, (from, frame) => {
          arriving(from);
          receive(from, frame);
        });
      return pair;
    };
    expect((await failuresOf(transportSuite(make))).join()).toContain('for a frame of one byte');
  });

  test('fails a transport that calls back inside send', async () => {
    const soon = { ...clockOf(new ManualClock()), soon: (callback: () => void) => callback() };
    const make = async () => {
      const network = new MemoryNetwork({ clock: soon });
      const [a, b] = [network.transport('a'), network.transport('b')];
      const settle = async () => undefined;
      return { a, b, addresses: { a: 'a', b: 'b' }, settle, dispose: settle };
    };
    const results = await Promise.allSettled(transportSuite(make).map(({ run }) => run()));
    expect(results.some((result) => result.status === 'rejected')).toBe(true);
  });
});

function clockOf(clock: ManualClock) {
  return {
    now: () => clock.now(),
    wallMs: () => clock.wallMs(),
    after: (delayMs: number, callback: () => void) => clock.after(delayMs, callback),
  };
}
