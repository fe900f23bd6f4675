// Our own machines, and those of the examples, pass the suite for state machines.
import { combineMachines } from 'coxswain';
import { type KvCommand, KvMachine, type KvQuery } from 'coxswain/kv';
import { type Case, stateMachineSuite } from 'coxswain/testkit';
import { describe, test } from 'vitest';
import { ConfigMachine } from '../../examples/01-memory-cluster/config-machine.ts';
import { TicketOffice } from '../../examples/02-test-your-own-machine/ticket-office.ts';
import { Counter } from '../../examples/03-membership/counter.ts';
import { Register } from '../../examples/04-linearizable-reads/register.ts';
import { Ledger } from '../../examples/05-exactly-once/ledger.ts';
import { Inventory } from '../../examples/06-snapshots/inventory.ts';
import { Journal } from '../../examples/07-restart/journal.ts';

const text = (value: string) => Buffer.from(value);
const name = (key: string) => ({ namespace: 'n', key });
const write = (key: string, rest: object = {}) =>
  ({ type: 'write', writes: [{ ...name(key), ...rest }] }) as const;

/** The suite's entries are 100 ms apart, and the ID of a lease is its time in microseconds. */
const leaseOfEntry = (index: number) => (1_700_000_000_000 + 100 * index) * 1000;

const kvCommands: readonly KvCommand[] = [
  write('a', { content: text('1'), contentType: 'text/plain' }),
  { type: 'grant', ttlMs: 1000 },
  { type: 'grant', ttlMs: 3000 },
  write('b', { content: text('2'), lease: leaseOfEntry(2) }),
  write('c', { content: text('3'), lease: leaseOfEntry(3) }),
  { type: 'renew', lease: leaseOfEntry(2) },
  { ...write('a', { content: text('4') }), conditions: [{ ...name('a'), revision: 1 }] },
  { ...write('a', { content: text('5') }), conditions: [{ ...name('a'), revision: 1 }] },
  write('a'),
  write('a', { rollbackTo: 1 }),
  write('b', { content: text('6') }),
  { ...write('ü', { content: text('') }), by: 'ann', reason: 'why', labels: { x: 'y' } },
  {
    type: 'write',
    writes: [{ ...name('c') }, { ...name('d'), content: text('7'), lease: leaseOfEntry(3) }],
  },
  { type: 'grant', ttlMs: 200 },
  { type: 'revoke', lease: leaseOfEntry(14) },
  { type: 'pin', ...name('a'), version: 1, tag: 'first' },
  { type: 'pin', ...name('a'), version: 1, tag: 'again' },
  { type: 'compact', revision: 4 },
  write('a', { content: text('8') }),
  { type: 'renew', lease: leaseOfEntry(14) },
  write('e', { content: text('9'), lease: leaseOfEntry(2) }),
  { type: 'prune', namespace: 'n', policy: { maxVersions: 2 } },
  { type: 'unpin', ...name('a'), version: 1 },
  write('a', { content: text('10') }),
];

const kvQueries: readonly KvQuery[] = [
  { type: 'list', namespace: 'n', prefix: '', limit: 100 },
  { type: 'list', namespace: 'n', prefix: '', limit: 100, revision: 5 },
  ...['a', 'b', 'c'].map((key) => ({ type: 'history', ...name(key), limit: 100 }) as const),
];

const refused = [{ type: 'nonsense' }, null, write('a', { content: 1 })] as KvCommand[];
const kv = { commands: kvCommands, queries: kvQueries, refused };
const numbers = Array.from({ length: 20 }, (_, at) => (at * 7) % 5);
const texts = numbers.map((number) => `${number}é`);

const both = [{ kv: 17, office: 1 }];

const suites: Readonly<Record<string, readonly Case[]>> = {
  KvMachine: stateMachineSuite(() => KvMachine.create(), kv),
  'KvMachine that keeps little': stateMachineSuite(
    () => KvMachine.create({ keepRevisions: 3, keepVersions: 1 }),
    kv,
  ),
  ConfigMachine: stateMachineSuite(() => new ConfigMachine(), {
    commands: numbers.flatMap((value, at) => [
      { type: 'create', key: `${value}`, value } as const,
      { type: 'update', key: `${at}`, value: `é${at}` } as const,
      { type: 'delete', key: `${at % 4}` } as const,
    ]),
    queries: [{ type: 'size' }, ...numbers.map((key) => ({ type: 'get', key: `${key}` }) as const)],
  }),
  TicketOffice: stateMachineSuite(() => new TicketOffice(3), {
    commands: texts.map((id) => ({ id })),
  }),
  Counter: stateMachineSuite(() => new Counter(), { commands: numbers, queries: [undefined] }),
  Register: stateMachineSuite(() => new Register(), { commands: texts, queries: [undefined] }),
  Ledger: stateMachineSuite(() => new Ledger(), { commands: texts }),
  Inventory: stateMachineSuite(() => new Inventory(), {
    commands: texts.map((article, count) => ({ article, count })),
    queries: texts,
  }),
  'combined machines': stateMachineSuite(
    async () =>
      combineMachines({ kv: await KvMachine.create(), office: new TicketOffice(3) }, both),
    {
      commands: [
        ...kvCommands.map((command) => ({ part: 'kv', command }) as const),
        ...texts.map((id) => ({ part: 'office', command: { id } }) as const),
      ],
      queries: kvQueries.map((query) => ({ part: 'kv', query }) as const),
      refused: [null, {}, { part: 'other' }] as never,
    },
  ),
  Journal: stateMachineSuite(() => new Journal(), { commands: numbers, queries: [undefined] }),
};

describe.each(Object.entries(suites))('%s', (_name, cases) => {
  for (const { name, run } of cases) test(name, run);
});
