// The machine in the folders that make-modes.ts writes, in each of the three modes of 0.8.0.
import type * as Coxswain from 'coxswain';

export const MODES = {
  legacy: {},
  transactional: { transactional: true },
  strict: { strict: true },
};
export const DAY_MS = 24 * 3_600_000;

/** `library` is the main entry point of the build that runs the machine. */
export function bankOf(library: typeof Coxswain, mode: keyof typeof MODES) {
  const indexes = { code: { fields: ['code'], unique: true } };
  return library.defineMachine({
    ...MODES[mode],
    state: () => ({
      accounts: { ann: { cents: 1000 }, bob: { cents: 0 } },
      settings: { limits: { daily: 500 } },
      payments: new library.LargeMap([], { indexes }),
      owners: new Map(),
      notes: [],
      draws: [],
    }),
    commands: {
      open({ accounts, owners, settings }, name) {
        accounts[name] = { cents: 0 };
        owners.set(name, { since: new Date(owners.size), tags: new Set(['new']) });
        settings.limits.daily++;
      },
      // A legacy machine keeps the withdrawal if the payee is unknown.
      pay({ accounts, draws, payments }, { code, to }, context) {
        accounts.ann.cents -= 10;
        if (accounts[to] === undefined) throw new RangeError(`no account ${to}`);
        accounts[to].cents += 10;
        payments.set(`größe ${code}`, { code, to });
        draws.push(context.random());
        context.after(1, 'remind', `soon ${code}`);
        context.after(DAY_MS, 'remind', `late ${code}`);
      },
      send: (_, { name, text }, context) => context.enqueue(name, text, { key: text }),
    },
    timers: { remind: ({ notes }, text) => void notes.push(text) },
    outbox: {
      mail: { done: ({ notes }, { input, result }) => void notes.push(`${result} ${input}`) },
      letter: { done: ({ notes }, { input, result }) => void notes.push(`${result} ${input}`) },
    },
    queries: {
      all: (state) => ({ ...state, payments: [...state.payments].sort() }),
      notes: ({ notes }) => notes,
    },
  });
}

/** Bare nodes have run only legacy machines. `file` is the entry point `coxswain/file`. */
export async function openBareNode(library: typeof Coxswain, file, folder: string, clock?) {
  const self = { id: 'a', address: 'a' };
  const Bank = bankOf(library, 'legacy');
  const node = await library.RaftNode.open({
    ...self,
    cluster: 'bare',
    bootstrap: [self],
    clock,
    stateMachine: library.replayMachine?.(Bank) ?? Bank.create(),
    storage: await file.FileStorage.open(folder),
    transport: new library.MemoryNetwork().transport('a'),
  });
  return { node, bank: Bank.on(node) };
}
