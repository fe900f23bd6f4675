// A strict machine whose releases add fields and indexes, and a cluster that runs its first one.
import { defineMachine, LargeMap } from 'coxswain';
import { releasing } from './releasing.ts';

export const CITY = { city: 'city' };
export const EMAIL = { email: { fields: ['email'], unique: true } };
export const USERS = [
  ['ann', 'a@x', 'Oslo'],
  ['bob', 'b@x', 'Oslo'],
  ['cy', 'a@x', 'Rome'],
];

/** Hides every error, as careless code would. */
function orElse(fallback, read) {
  try {
    return read();
  } catch {
    return fallback;
  }
}

const inCity = ({ users }, equals) =>
  orElse(-1, () => [...users.range({ index: 'city', equals })].length);
const count = (state, who) => void state.seen.push(`${who} ${inCity(state, 'Oslo')}`);

export function shopWith(indexes = {}, fields = {}, mode: object = { strict: true }) {
  return defineMachine({
    ...mode,
    state: () => ({ users: new LargeMap([], { indexes }), seen: [], ...fields }),
    commands: {
      put: ({ users }, [id, email, city]) => void users.set(id, { email, city }),
      note: ({ seen }, text) => void seen.push(text),
      count: { whenFull: true, run: count },
      bill: (state) => ++state.invoice,
      fields: (state) => Object.keys(state),
      later: (_, ms, { after }) => after(ms, 'count', 'timer'),
      mail: (_, __, { enqueue }) => enqueue('mail', 0),
      forget: (state) => delete state.invoice,
      unindex: ({ users }) => users.dropIndex('city'),
      replace(state) {
        state.users = new LargeMap();
      },
    },
    timers: { count },
    outbox: { mail: { done: (state) => count(state, 'done') } },
    queries: { inCity, field: (state, name) => orElse('empty', () => state[name]) },
  });
}

export async function openShop(options = {}, first = shopWith()) {
  const cluster = await releasing(first, options);
  await cluster.run(Promise.all(USERS.map((user) => cluster.box('a').put(user))));
  return cluster;
}
