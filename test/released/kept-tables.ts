// The machine in the data that make-kept-tables.ts writes. Its second version keeps one table under
// its name, renames another one, and drops a third.
import { defineMachine, LargeMap } from 'coxswain';

export const ROWS = 256;
export const DROPPED = 'a dropped row';

const pay = ({ accounts }, cents) => void accounts.set('k7', { cents });

export const First = defineMachine({
  transactional: true,
  state: () => ({ accounts: new LargeMap(), names: new Map(), drafts: [] }),
  commands: {
    pay,
    fill({ accounts, drafts, names }) {
      for (let at = 0; at < ROWS; at++) {
        accounts.set(`k${at}`, { cents: 0 });
        names.set(at, `name ${at}`);
        drafts.push(DROPPED);
      }
    },
  },
});

export const SECOND = {
  transactional: true,
  state: () => ({
    accounts: new LargeMap([], { indexes: { cents: 'cents' } }),
    owners: new Map(),
    fee: 0,
  }),
  commands: { pay },
  queries: {
    all: ({ accounts, fee, owners }) => ({
      fee,
      sizes: [accounts.size, owners.size],
      paid: [...accounts.range({ index: 'cents', gt: 0 })],
    }),
  },
};

export function migrate({ accounts, names }) {
  accounts.addIndex('cents', 'cents');
  return { accounts, owners: names, fee: 3 };
}
