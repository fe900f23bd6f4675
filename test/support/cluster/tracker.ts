// A strict machine whose releases edit indexes and add defaults.
import * as coxswain from 'coxswain';

export const ISSUES = [
  ['ours', { org: 1, project: 2 }],
  ['theirs', { org: 2, project: 3 }],
];

export const unique = (field, more = {}) => ({ fields: [field], unique: true, ...more });

/** Without indexes, the table is a `Map`. */
export function trackerWith(indexes, more = {}, { defineMachine, LargeMap } = coxswain) {
  const list = ({ issues }, range) => Array.from(issues.range(range), ([id]) => id);
  return defineMachine({
    strict: true,
    state: () => ({ issues: indexes ? new LargeMap([], { indexes }) : new Map(), seen: [] }),
    commands: {
      put({ issues }, rows) {
        for (const [id, row] of rows) issues.set(id, row);
      },
      remove: { whenFull: true, run: ({ issues }, ids) => ids.map((id) => issues.delete(id)) },
      read: ({ issues }, id) => issues.get(id),
      find: list,
      redefine({ issues }, [name, index]) {
        issues.dropIndex(name);
        issues.addIndex(name, index);
      },
      refill(state, range) {
        state.issues.clear();
        state.issues.set('only', { org: 9, project: 2 });
        throw new Error(list(state, range).join());
      },
      later: (_, ms, { after }) => after(ms, 'note'),
    },
    timers: { note: ({ seen }, _, { index }) => seen.push(index) },
    queries: { list, rows: ({ issues }) => [...issues.values()], seen: ({ seen }) => seen },
    ...more,
  });
}

export function blockedOn({ node }) {
  return (node.metrics().health.blockedAdditions ?? []).map(({ subject }) => subject);
}

export async function storedRows(member) {
  const rows = [];
  for await (const [, row] of member.scan('box', 'issues')) rows.push(row);
  return rows;
}
