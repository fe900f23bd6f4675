// What an effect means for the parts of a node: here, that they forget together what was replaced.
import { describe, expect, it } from 'vitest';
import type { Transport } from '../../../src/contracts/index.ts';
import { decodeMembers } from '../../../src/formats/entries/members-entry.ts';
import type { SizedEntry } from '../../../src/formats/entries/sized-entry.ts';
import type { ReceivedChunk } from '../../../src/formats/frames/snapshot-chunk.ts';
import { silentLogger } from '../../../src/host/silent-logger.ts';
import { EffectRunner } from '../../../src/node/effect-runner.ts';
import { LogWindow } from '../../../src/node/log/log-window.ts';
import { Writer } from '../../../src/node/log/writer.ts';
import { Roster } from '../../../src/node/peers/roster.ts';
import { Sender } from '../../../src/node/peers/sender.ts';
import { Proposals } from '../../../src/node/requests/proposals.ts';
import type { Ticket } from '../../../src/node/requests/ticket.ts';
import {
  type Append,
  type ConfigurationAt,
  createConfiguration,
  type WriteEffect,
} from '../../../src/raft/index.ts';
import {
  chunk,
  codec,
  decodeFrame,
  join,
  members,
  membersEntry,
  piece,
  snapshotHeader,
} from '../../support/formats/frames.ts';
import { DeferredStore } from '../../support/node/deferred.ts';
import { entriesOf, entryOf } from '../../support/node/entries.ts';
import { makeLeader, TestMember } from '../../support/raft/member.ts';

const never = () => {
  throw new Error('not asked for in this test');
};

class Bench {
  readonly leader = new TestMember({ terms: [1] });
  readonly window = new LogWindow(1, { memoryWindowBytes: 1 << 20 });
  readonly roster = new Roster([{ index: 1, members: [{ id: 'a', address: 'a:1' }] }]);
  /** The terms of the entries in each frame that was sent. */
  readonly terms: number[][] = [];
  readonly told: (readonly ConfigurationAt[])[] = [];
  /** What of the machine and its snapshots. */
  readonly asked: string[] = [];
  readonly store = new DeferredStore();
  readonly proposals = new Proposals({ maxQueuedProposals: 9, maxQueuedBytes: 99 });
  readonly writer = new Writer({
    store: this.store,
    window: this.window,
    clock: { now: () => 0 },
    record: { take: () => undefined },
    meter: { writeBegun: () => undefined, writeEnded: never },
    queue: { push: never },
    failed: never,
  });
  readonly runner: EffectRunner;

  constructor() {
    makeLeader(this.leader);
    const { leader, roster, store, window } = this;
    const transport: Transport = {
      open: never,
      setPeers: never,
      close: never,
      supports: { maxFrameBytes: 1 << 20 },
      send: (_, parts) => {
        const frame = decodeFrame(join(...parts));
        if (frame.type === 'message') this.terms.push(frame.entries.map(({ term }) => term));
        return true;
      },
    };
    const limits = { maxAppendBytes: 1000 };
    const chunks = { send: never };
    const parts = { transport, codec, window, store, limits, chunks, failed: never };
    this.runner = new EffectRunner({
      state: leader.state,
      logger: silentLogger,
      window,
      roster,
      writer: this.writer,
      proposals: this.proposals,
      forwarding: { leaderChanged: never },
      delegates: { stepDown: never },
      reads: { grant: never },
      upkeep: { roleChanged: never },
      meter: { applicable: () => undefined },
      applier: {
        advance: (upTo) => void this.asked.push(`advance ${upTo}`),
        skip: () => void this.asked.push('skip'),
      },
      snapshotter: {
        take: () => void this.asked.push('take'),
        receive: ({ id }, header) => void this.asked.push(`receive ${id} ${header.length}`),
        store: (bytes) => void this.asked.push(`store ${bytes.join(' ')}`),
        keep: () => void this.asked.push('keep'),
        prune: (keep) => void this.asked.push(`prune all but ${keep.join(' ')}`),
        restore: ({ id }, isRepair) => void this.asked.push(`restore ${id} ${isRepair}`),
      },
      peers: { changed: (configs) => void this.told.push(configs) },
      announcer: { membersChanged: () => undefined },
      sender: new Sender({ state: leader.state, ...parts }),
    });
  }

  /** Entries of an append from entry 2 on enter the log. */
  accept(entries: readonly SizedEntry[], until = 2 + entries.length): void {
    const received = { from: 'c', incarnation: 99, message, entries } as const;
    this.runner.run([{ type: 'accept', from: 2, until }], { type: 'receive', ...received });
  }
}

const message: Append = {
  type: 'append',
  term: 2,
  stream: 1,
  prevIndex: 1,
  prevTerm: 1,
  from: 2,
  until: 4,
  commit: 0,
};

describe('entries that take the place of others', () => {
  it('are the ones sent from then on, though the same places were encoded before', () => {
    const bench = new Bench();
    for (const entry of entriesOf(1, 4)) bench.window.append(entry);
    const send = { type: 'send', to: 'b', message, after: 0 } as const;
    bench.runner.run([send], { type: 'timeout' });
    bench.accept(entriesOf(2, 4, 2));
    bench.runner.run([send], { type: 'timeout' });
    expect(bench.terms).toEqual([
      [1, 1],
      [2, 2],
    ]);
  });
});

describe('a configuration', () => {
  it('that this leader appends enters the log as an entry of everyone in it', () => {
    const { roster, runner, window } = new Bench();
    const config = createConfiguration({ voters: ['a'], learners: ['b'] });
    const b = { id: 'b', address: 'b:1' };
    roster.expect(config, [b]);
    window.append(entryOf(1));
    const at = { from: 2, until: 3, term: 2, timeMs: 7 };
    runner.run([{ type: 'append', kind: 'members', config, ...at }], { type: 'timeout' });
    const entry = window.get(2);
    expect(entry).toMatchObject({ index: 2, term: 2, timeMs: 7, kind: 'members' });
    const body = entry?.body ?? new Uint8Array(0);
    expect(decodeMembers(body)).toEqual({ members: [{ id: 'a', address: 'a:1' }, b], config });
    expect(roster.membersAt(2).map(({ id }) => id)).toEqual(['a', 'b']);
  });

  it('that is received is known with its addresses, if its entry was taken', () => {
    const bench = new Bench();
    bench.window.append(entryOf(1));
    bench.accept([entryOf(2, 7), membersEntry(3)]);
    expect(bench.roster.membersAt(3)).toEqual(members.members);
    const other = new Bench();
    other.window.append(entryOf(1));
    other.accept([entryOf(2, 7), membersEntry(3)], 3);
    expect([other.window.get(3), other.roster.membersAt(3)]).toEqual([undefined, []]);
  });

  it('that comes into force, or is committed, is told with all that can be in force', () => {
    const { runner, told } = new Bench();
    const configs = [{ index: 1, config: createConfiguration({ voters: ['a'] }) }];
    runner.run([{ type: 'members', configs }], { type: 'timeout' });
    expect(told).toEqual([configs]);
  });
});

describe('a log that begins after a snapshot', () => {
  const write: WriteEffect = {
    type: 'write',
    write: 1,
    known: undefined,
    truncateFrom: 0,
    compactTo: 0,
    from: 8,
    until: 8,
    lastIndex: 7,
    lastTerm: 2,
    hardState: { term: 2, votedFor: undefined, commit: 7 },
    reset: { index: 7, term: 2 },
  };

  it('is empty everywhere at once, and nothing of before is sent or applied', () => {
    const bench = new Bench();
    const { asked, runner, store, window, writer } = bench;
    for (const entry of entriesOf(1, 4)) window.append(entry);
    const send = { type: 'send', to: 'b', message, after: 0 } as const;
    runner.run([send, write], { type: 'timeout' });
    expect([window.first, window.get(3), asked]).toEqual([8, undefined, ['skip']]);
    writer.flush();
    expect(store.writes[0]?.batch).toMatchObject({ reset: { index: 7, term: 2 }, entries: [] });
    for (const entry of entriesOf(8, 10, 2)) window.append(entry);
    const next = { ...message, prevIndex: 7, prevTerm: 2, from: 8, until: 10 };
    runner.run([{ ...send, message: next }], { type: 'timeout' });
    expect(bench.terms).toEqual([
      [1, 1],
      [2, 2],
    ]);
  });

  it('is told to who waits for an entry of before: what came of it nobody knows', () => {
    const { proposals, runner } = new Bench();
    const fates: unknown[] = [];
    const ticket: Ticket = {
      kind: 'command',
      body: new Uint8Array(1),
      place: 'queued',
      settled: false,
      index: 0,
      term: 0,
      request: 0,
      applied: never,
      fail: (error) => void fates.push(error),
    };
    proposals.enqueue(ticket);
    proposals.log(5, 6, 1);
    runner.run([write], { type: 'timeout' });
    expect(fates).toMatchObject([{ code: 'ERR_LEADERSHIP_LOST', outcome: 'unknown' }]);
  });
});

describe('effects on snapshots', () => {
  it('reach who keeps them, with what the message brought', () => {
    const { asked, runner } = new Bench();
    const arrived: ReceivedChunk = { ...chunk, header: snapshotHeader, bytes: piece };
    const received = { from: 'b', incarnation: 98, message: arrived, entries: [] };
    const { head } = chunk;
    runner.run(
      [
        { type: 'receive-snapshot', head },
        { type: 'store-chunk', id: head.id, from: chunk.from, until: chunk.until },
      ],
      { type: 'receive', ...received },
    );
    runner.run(
      [
        { type: 'take-snapshot' },
        { type: 'keep-snapshot', id: head.id },
        { type: 'prune-snapshots', keep: ['x', 'y'] },
        { type: 'restore', head, isRepair: true },
        { type: 'apply', upTo: 4 },
      ],
      { type: 'timeout' },
    );
    expect(asked).toEqual([
      `receive ${head.id} ${snapshotHeader.length}`,
      'store 1 2 3 4 5',
      'take',
      'keep',
      'prune all but x y',
      `restore ${head.id} true`,
      'advance 4',
    ]);
  });
});
