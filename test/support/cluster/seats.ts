// A machine that books seats, in the releases that its author might write.
import { defineMachine } from 'coxswain';

const state = () => ({ seats: new Map(), expired: 0 });
const queries = {
  owner: ({ seats }, seat) => seats.get(seat),
  expired: ({ expired }) => expired,
};
const hold = (_, ms, { after }) => void after(ms, 'expire');
const timers = { expire: (box) => ++box.expired };
const index = (seats) => new Map([...seats].map(([seat, name]) => [name, seat]));
const migrate = (box) => ({ ...box, byName: index(box.seats) });

function book({ seats }, [seat, name]) {
  if (seats.has(seat)) throw new Error('taken');
  return seats.set(seat, name).size;
}

function bookWithIndex({ byName, seats }, [seat, name]) {
  if (seats.has(seat)) throw new Error('taken');
  byName.set(name, seat);
  return seats.set(seat, name).size;
}

export const First = defineMachine({ state, commands: { book, hold }, queries, timers });

const second = {
  state: () => ({ ...state(), byName: new Map() }),
  commands: { book: bookWithIndex, hold },
  queries: { ...queries, seatOf: ({ byName }, name) => byName.get(name) },
  timers,
};
export const Second = defineMachine({ ...second, previous: First, migrate });
export const Deleted = defineMachine({ ...second, previous: 1 });
export const secondWith = (more) => defineMachine({ ...second, previous: First, ...more });
