// The machine in transactional-0.4.tar.gz. With `isBroken`, every function but the query throws.
import { defineMachine, LargeMap, partsOf } from 'coxswain';

export function walletsOf(isBroken: boolean) {
  const check = () => {
    if (isBroken) throw new Error('the replay has run user code');
  };
  const first = defineMachine({
    transactional: true,
    state: () => ({
      cents: new Map([['ann', 1000n]]),
      receipts: new LargeMap([], { indexes: { code: { fields: ['code'], unique: true } } }),
      notes: [],
      tags: new Set(['old']),
      last: {},
    }),
    commands: {
      pay(state, code, context) {
        check();
        state.cents.set('ann', state.cents.get('ann') - 10n);
        context.cancel(state.last.timer);
        state.last = { code, at: new Date(0), timer: context.after(1e12, 'remind', 'never') };
        context.after(0, 'remind', code);
        state.receipts.set(`r${state.receipts.size}`, { code });
      },
      tidy(state) {
        check();
        state.notes.shift();
        state.tags.delete('old');
        state.receipts.delete('r0');
        state.receipts.dropIndex('code');
        state.receipts.addIndex('code', 'code');
        state.queue = ['new table'];
        state.cents.clear();
        state.cents.set('ann', 500n);
      },
    },
    queries: { all: (state) => ({ ...state, receipts: [...state.receipts] }) },
    timers: {
      remind({ notes }, code, context) {
        check();
        notes.push(`timer ${code}`);
        context.enqueue('mail', code, { key: code });
      },
    },
    outbox: {
      mail: {
        done({ notes }, { input, result }) {
          check();
          notes.push(`${result} ${input}`);
          if (input === 'bad') throw new Error('a bad done');
        },
      },
    },
  });
  const migrate = ({ tags }) => {
    check();
    tags.add('migrated');
  };
  return [
    first,
    defineMachine({ ...partsOf(first), previous: first, transactional: true, migrate }),
  ];
}
