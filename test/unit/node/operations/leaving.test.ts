import { describe, expect, it } from 'vitest';
import { fateOf, WAITS } from '../../../support/node/fate.ts';
import { OperationsBench } from '../../../support/node/operations-bench.ts';

const wait = { signal: undefined, timeoutMs: 1000 };
const DONE = undefined;

describe('a leader that closes', () => {
  it('hands over, and waits until another member leads', async () => {
    const bench = new OperationsBench();
    const call = bench.operations.leave(wait);
    bench.turn();
    bench.turn();
    expect(bench.leader.state.leading?.handover?.to).toBe('b');
    expect(await fateOf(call)).toBe(WAITS);
    bench.depose(1);
    expect(await call).toBe(DONE);
  });

  it('asks another member when the one that it asked disappears', async () => {
    const bench = new OperationsBench();
    const call = bench.operations.leave(wait);
    bench.turn();
    bench.turn();
    bench.gone.add('b');
    bench.turn();
    bench.turn();
    expect(bench.leader.state.leading?.handover?.to).toBe('c');
    expect(await fateOf(call)).toBe(WAITS);
  });

  it('asks another member when the one that it asked does not take over in time', async () => {
    const bench = new OperationsBench();
    void bench.operations.leave(wait);
    bench.turn();
    bench.turn();
    const { leading } = bench.leader.state;
    if (leading !== undefined) leading.handover = undefined;
    bench.turn();
    bench.turn();
    expect(leading?.handover?.to).toBe('c');
  });

  it('waits for nobody when every other member is gone', async () => {
    const bench = new OperationsBench();
    const call = bench.operations.leave(wait);
    bench.turn();
    bench.turn();
    bench.gone.add('b').add('c');
    bench.turn();
    expect(await call).toBe(DONE);
  });

  it('waits for nobody when it has lost its majority and stepped down', async () => {
    const bench = new OperationsBench();
    const call = bench.operations.leave(wait);
    bench.turn();
    bench.leader.pass(bench.leader.state.options.electionMaxMs);
    bench.leader.step({ type: 'timeout' });
    expect(bench.leader.state.role).toBe('follower');
    bench.turn();
    expect(await call).toBe(DONE);
  });

  it('waits for the member that stands, but not if that one goes, too', async () => {
    const bench = new OperationsBench();
    const call = bench.operations.leave(wait);
    bench.turn();
    bench.turn();
    bench.leader.receive('b', { type: 'stale-term', term: 2 });
    bench.turn();
    expect(await fateOf(call)).toBe(WAITS);
    bench.gone.add('b').add('c');
    bench.turn();
    expect(await call).toBe(DONE);
  });
});
