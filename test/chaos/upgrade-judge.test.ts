import { describe, expect, it } from 'vitest';
import type { Ending } from '../../tools/processes/calls.ts';
import type { CallKind, JournalLine, MemberState } from '../../tools/upgrade/journal.ts';
import { judgeStages, judgeStates } from '../../tools/upgrade/judge.ts';

type End = Omit<Ending, 'type' | 'id'>;

const CONFIRMED: End = { outcome: 'confirmed' };
const UNSUPPORTED: End = { outcome: 'not-applied', code: 'ERR_VERSION_UNSUPPORTED' };

function call(id: string, kind: CallKind, key?: string, end?: End): readonly JournalLine[] {
  const begun = { type: 'call', id, process: 'w', site: 'eu', kind, key, stage: 'mixed' } as const;
  return end === undefined ? [begun] : [begun, { type: 'ending', id, ...end }];
}

const once = (value: unknown) => ({ value, version: 1 });

const JOURNAL = [
  ...call('set', 'set', 'shop/set', CONFIRMED),
  ...call('open', 'set', 'local/open'),
  ...call('refused', 'set', 'local/refused', UNSUPPORTED),
  ...call('ttl', 'short-ttl', 'local/ttl', CONFIRMED),
  ...call('t1', 'transaction', 'local/t1', CONFIRMED),
  ...call('t2', 'transaction', 'local/t2', CONFIRMED),
  ...call('gone', 'set', 'local/gone/1', CONFIRMED),
  ...call('d1', 'delete-prefix', 'local/gone/', CONFIRMED),
  ...call('kept', 'set', 'local/kept/1', CONFIRMED),
  ...call('d2', 'delete-prefix', 'local/kept/', UNSUPPORTED),
  ...call('j1', 'job-run', 'local/job/all/1000/j1'),
  ...call('j2', 'job-run', 'local/job/all/1000/j2'),
  ...call('added', 'append', undefined, CONFIRMED),
  ...call('maybe', 'append'),
];

const KEYS = {
  'shop/set': once('set'),
  'local/t1': once(1),
  'local/t2': once(2),
  'local/counter': { value: 2, version: 2 },
  'local/kept/1': once('kept'),
  'local/job/all/1000/j1': once('j1'),
};
const A: MemberState = { member: 'a', site: 'eu', keys: KEYS, ledger: ['added'], books: [] };
const U: MemberState = {
  member: 'u',
  site: 'us',
  keys: { 'shop/set': once('set') },
  ledger: [],
  books: [],
};

describe('the judge of an upgrade', () => {
  it('accepts members that have what the journal confirms', () => {
    expect(judgeStates(JOURNAL, [A, { ...A, member: 'b' }, U])).toEqual([]);
  });

  it('finds a book that has lost an entry, is not converted, or has a deleted field', () => {
    const journal = [...JOURNAL, ...call('e', 'enter-plain', undefined, CONFIRMED)];
    const book = { name: 'plain', ids: [], spoiled: 0, cover: 'red', isConverted: false } as const;
    expect(judgeStates(journal, [{ ...A, books: [book] }])).toEqual([
      "a: the book 'plain' has e (confirmed) 0 times",
      "a: the book 'plain' keeps the changes of a command that throws",
      "a: the book 'plain' has its deleted field again",
    ]);
  });

  it('finds a confirmed write that was added to the journal, at both sites', () => {
    const doctored = [...JOURNAL, ...call('lost', 'set', 'shop/lost', CONFIRMED)];
    expect(judgeStates(doctored, [A, U])).toEqual([
      'a: shop/lost was confirmed, and is missing',
      'u: shop/lost was confirmed, and is missing',
    ]);
  });

  it.each([
    ['local/open was written 2 times', { 'local/open': { value: 'open', version: 2 } }],
    ['local/refused was refused, and exists', { 'local/refused': once('refused') }],
    ['local/ttl has not expired', { 'local/ttl': once('ttl') }],
    ['local/gone/1 was deleted, and exists', { 'local/gone/1': once('gone') }],
    ['local/kept/1 was confirmed, and is missing', { 'local/kept/1': undefined as never }],
    ['shop/set has a wrong value', { 'shop/set': once('other') }],
    ['shop/new exists, and is in no journal', { 'shop/new': once('new') }],
    ['2 transactions have counted to 3', { 'local/counter': once(3) }],
    ['transaction 2 has stored the count 1', { 'local/t2': once(1) }],
    ['local/job/all/1000 was recorded 2 times', { 'local/job/all/1000/j2': once('j2') }],
  ])('finds that %s', (finding, changed) => {
    const state = { ...A, keys: { ...KEYS, ...changed } };
    expect(judgeStates(JOURNAL, [state])).toEqual([`a: ${finding}`]);
  });

  it.each([
    ['added (confirmed) 0 times', []],
    ['maybe (unknown) 2 times', ['added', 'maybe', 'maybe']],
    ['other, which is in no journal', ['added', 'other']],
  ])('finds that the ledger has %s', (finding, ledger) => {
    expect(judgeStates(JOURNAL, [{ ...A, ledger }])).toEqual([`a: the ledger has ${finding}`]);
  });

  it('finds members and sites that differ in a write with an unknown outcome', () => {
    const a = { ...A, keys: { ...KEYS, 'shop/open': once('late') } };
    const journal = [...JOURNAL, ...call('late', 'set', 'shop/open')];
    expect(judgeStates(journal, [a, { ...A, member: 'b' }, U])).toEqual([
      'b differs from a',
      'u differs from a',
    ]);
  });

  const burst = (...indexes: number[]) =>
    indexes.flatMap((index, at) => call(`b${at}`, 'burst', `shop/${at}`, { ...CONFIRMED, index }));
  const appendV2 = (end: End) => call('v', 'append-v2', undefined, end);
  const judgeUnder = (ledger: number, calls: readonly JournalLine[]) => {
    const versions = { eu: { keys: 17, ledger }, us: { keys: 17, ledger } };
    return judgeStages([{ type: 'stage', name: 'mixed', versions }, ...calls]);
  };

  it('accepts a new command from its version on, and a refusal before', () => {
    expect(judgeUnder(1, [...burst(1, 1), ...appendV2(UNSUPPORTED)])).toEqual([]);
    expect(judgeUnder(2, [...burst(1, 1), ...appendV2(CONFIRMED)])).toEqual([]);
  });

  it.each([
    ['shared no log entry', 1, burst(1, 2)],
    ['was confirmed before its version', 1, appendV2(CONFIRMED)],
    ['was not refused cleanly', 1, appendV2({ ...UNSUPPORTED, outcome: 'unknown' })],
    ['failed: ERR_VERSION_UNSUPPORTED', 2, appendV2(UNSUPPORTED)],
    ['no call was made', 2, []],
  ])('reports "%s" for a stage under version %i', (finding, ledger, calls) => {
    expect(judgeUnder(ledger, calls)).toEqual([expect.stringContaining(finding)]);
  });
});
