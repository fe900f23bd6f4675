// The machines in the folders that make-conversions.ts writes. Their functions are made from text,
// so that no compiler changes their fingerprints.
import type * as Coxswain from 'coxswain';

export const HOUR_MS = 3_600_000;

const functionOf = (text: string) => new Function(`return ${text}`)();

/** `library` is the main entry point of the build that runs the machine. */
export function tillOf(library: typeof Coxswain, { fee = 1, first = 1000 } = {}) {
  return library.defineMachine({
    state: () => ({ cents: first }),
    commands: {
      pay: functionOf(`(till, cents) => (till.cents -= cents + ${fee})`),
      schedule: functionOf(`(_, __, context) => context.after(${HOUR_MS}, 'charge')`),
      spoil: functionOf(`(till) => { till.cents -= 100; throw new Error('spoiled'); }`),
    },
    timers: { charge: functionOf(`(till) => (till.cents -= ${fee})`) },
    queries: { cents: ({ cents }) => cents },
  });
}

/** Its command puts one object into two rows. */
export function usersOf(library: typeof Coxswain, more = {}) {
  return library.defineMachine({
    state: () => ({ byId: new Map(), byMail: new Map() }),
    commands: {
      add: functionOf(
        '(it, user) => it.byMail.set(user.mail, user) && it.byId.set(user.id, user).size',
      ),
    },
    queries: { all: (users) => users },
    ...more,
  });
}

/** Its command `unlock` deletes a declared field. */
export function doorOf(library: typeof Coxswain, more = {}) {
  return library.defineMachine({
    state: () => ({ visits: 0, lock: 'closed' }),
    commands: {
      unlock: functionOf('(door) => delete door.lock'),
      visit: functionOf('(door) => (door.lock === undefined ? ++door.visits : 0)'),
    },
    queries: { all: (door) => door },
    ...more,
  });
}
