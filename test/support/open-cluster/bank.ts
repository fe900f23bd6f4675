// Two releases of a small machine.
import { defineMachine } from 'coxswain';

const pay = (accounts: Map<string, bigint>, { cents, to }: { to: string; cents: bigint }) => {
  accounts.set(to, (accounts.get(to) ?? 0n) + cents);
  return accounts.get(to);
};
const first = {
  state: () => new Map<string, bigint>(),
  queries: { balance: (accounts: Map<string, bigint>, of: string) => accounts.get(of) ?? 0n },
};

export const Bank = defineMachine({ ...first, commands: { pay } });

/** This release opens an account for fees, and has one more command. */
export const NewBank = defineMachine({
  ...first,
  previous: Bank,
  migrate: (accounts) => void accounts.set('fees', 1n),
  commands: { pay, cancel: { since: 2, run: (accounts, of: string) => accounts.delete(of) } },
});
