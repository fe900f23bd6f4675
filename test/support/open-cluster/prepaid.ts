// A prepaid wallet whose accounts have addresses.
import { defineMachine, LargeMap } from 'coxswain';

export const PREPAID = {
  state: () => ({ accounts: new Map(), transfers: new LargeMap() }),
  commands: {
    open({ accounts }, { name, ...account }) {
      accounts.set(name, account);
      return account;
    },
    transfer({ accounts, transfers }, { from, to, id }) {
      accounts.get(from).cents -= 1;
      accounts.get(to).cents += 1;
      transfers.set(id, { from, to });
    },
    chargeFee({ accounts }, plan) {
      for (const account of accounts.values()) if (account.plan === plan) account.cents -= 500;
    },
    erase({ accounts }, name) {
      const account = accounts.get(name);
      accounts.delete(name);
      return account;
    },
  },
  queries: {
    all: ({ accounts, transfers }) => ({
      accounts: Object.fromEntries(accounts),
      ids: [...transfers.keys()],
    }),
  },
};
export const Prepaid = defineMachine({ ...PREPAID, transactional: true });
