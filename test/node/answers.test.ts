// What callers may do with what they pass and get, and what a machine may ask of its own member.
import {
  createMemoryCluster,
  type MachineCodec,
  type MemoryCluster,
  type RaftNode,
  rawCodec,
  type StateMachine,
} from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, describe, expect, test } from 'vitest';

interface Add {
  readonly cart: string;
  readonly item: string;
}

/** Answers with what it holds. */
class Carts implements StateMachine<Add, readonly string[], { cart: string }, string[]> {
  readonly carts = new Map<string, string[]>();

  apply({ cart, item }: Add): string[] {
    const items = this.carts.get(cart) ?? [];
    this.carts.set(cart, items);
    items.push(item);
    return items;
  }

  query({ cart }: { cart: string }): string[] {
    return this.carts.get(cart) ?? [];
  }

  snapshot(): Uint8Array {
    return Buffer.from(JSON.stringify([...this.carts]));
  }

  restore(): void {}
}

const nothing = { snapshot: () => new Uint8Array(0), restore: () => undefined };

class Run<C, R, Q, A> {
  readonly clock = new ManualClock();
  readonly cluster: MemoryCluster<C, R, Q, A>;
  leader: RaftNode<C, R, Q, A>;
  follower: RaftNode<C, R, Q, A>;

  private constructor(cluster: MemoryCluster<C, R, Q, A>, clock: ManualClock) {
    this.clock = clock;
    this.cluster = cluster;
    [this.leader, this.follower] = [cluster.node('a'), cluster.node('b')];
  }

  static async start<C, R, Q, A>(
    stateMachine: () => StateMachine<C, R, Q, A>,
    codec?: MachineCodec<C, R>,
  ): Promise<Run<C, R, Q, A>> {
    const clock = new ManualClock();
    const more = codec === undefined ? {} : { codec };
    const cluster = await createMemoryCluster({ stateMachine, clock, ...more });
    running = new Run(cluster, clock) as unknown as Closable;
    const run = running as unknown as Run<C, R, Q, A>;
    run.leader = await run.value(cluster.leader());
    run.follower = cluster.nodes.find((node) => node !== run.leader) ?? run.leader;
    return run;
  }

  async value<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const end = () => {
      isSettled = true;
    };
    promise.then(end, end);
    await this.clock.until(() => isSettled);
    return promise;
  }
}

type Closable = Pick<Run<never, never, never, never>, 'value' | 'cluster'>;
let running: Closable | undefined;

afterEach(async () => {
  await running?.value(running.cluster.close());
  running = undefined;
});

describe('an answer that its caller changes', () => {
  test('does not change any other answer, on any member', async () => {
    const run = await Run.start(() => new Carts());
    const { cluster, follower, leader } = run;
    const first = leader.propose({ cart: 'a', item: 'tea' });
    const second = leader.propose({ cart: 'a', item: 'jam' });
    // Also while the machine goes on with the very list that it has returned.
    const result = (await run.value(first)).result as string[];
    expect(result).toEqual(['tea']);
    result.push('gift');
    expect((await run.value(second)).result).toEqual(['tea', 'jam']);
    (await run.value(follower.read({ cart: 'a' }))).push('gift');
    for (const node of cluster.nodes) {
      expect(await run.value(node.read({ cart: 'a' }))).toEqual(['tea', 'jam']);
    }
  });

  test('changes nothing even if it came from an asynchronous query', async () => {
    const state = { items: ['tea'] };
    const machine = { ...nothing, apply: () => 1, query: async () => state };
    const run = await Run.start(() => machine);
    (await run.value(run.leader.read(undefined as never))).items.push('gift');
    expect(state.items).toEqual(['tea']);
  });

  test("is the machine's own object if the machine says that it returns copies", async () => {
    const answer = { items: ['tea'] };
    const machine = { ...nothing, apply: () => answer, query: () => answer, returnsCopies: true };
    const run = await Run.start(() => machine);
    expect((await run.value(run.leader.propose(1 as never))).result).toBe(answer);
    expect(await run.value(run.leader.read(1 as never))).toBe(answer);
  });
});

describe('an argument', () => {
  test('of propose and read may be changed by the caller right after the call', async () => {
    const run = await Run.start(() => new Carts());
    const command = { cart: 'a', item: 'tea' };
    const proposed = run.leader.propose(command);
    command.item = 'jam';
    await run.value(proposed);
    const query = { cart: 'a' };
    const read = run.leader.read(query);
    query.cart = 'b';
    expect(await run.value(read)).toEqual(['tea']);
  });

  test('in bytes is the same on all members, even if the caller reuses its buffer', async () => {
    const seen: string[][] = [];
    const run = await Run.start(() => {
      const commands: string[] = [];
      seen.push(commands);
      const apply = (bytes: Uint8Array) => {
        commands.push(String(Buffer.from(bytes)));
        return bytes;
      };
      return { ...nothing, apply };
    }, rawCodec);
    const buffer = Buffer.from('first');
    const calls = [run.leader.propose(buffer), run.follower.propose(buffer)];
    buffer.write('other');
    const results = await run.value(Promise.all(calls));
    expect(results.map(({ result }) => String(Buffer.from(result)))).toEqual(['first', 'first']);
    const { last } = run.leader.status();
    for (const node of run.cluster.nodes) await run.value(node.waitFor({ applied: last }));
    expect(seen).toEqual([0, 1, 2].map(() => ['first', 'first']));
  });
});

type Node = RaftNode<string, string, string, string>;
type Method = 'apply' | 'query' | 'tick';

/** A machine that calls its own member, at once or after it has waited for something else. */
function calling(method: Method, isLate: boolean, call: (node: Node) => Promise<unknown>) {
  let node: Node | undefined;
  const errors: unknown[] = [];
  const answer = async (name: string): Promise<string> => {
    if (node === undefined || name !== 'call') return name;
    if (isLate) await Promise.resolve();
    await call(node).catch((error: unknown) => errors.push(error));
    return name;
  };
  const machine: StateMachine<string, string, string, string> = {
    ...nothing,
    apply: (command) => (method === 'apply' ? answer(command) : command),
    query: (query) => (method === 'query' ? answer(query) : query),
  };
  const start = async () => {
    const run = await Run.start(() => machine);
    node = run.leader;
    return run;
  };
  return { errors, start };
}

const refused = {
  code: 'ERR_INVALID_OPTION',
  outcome: 'not-applied',
  message: expect.stringMatching(/: called inside (apply|query) of the state machine/),
};

describe.each([
  ['at once', false],
  ['after an await', true],
])('a state machine that waits for its own member, %s,', (_, isLate) => {
  test.each<[string, (node: Node) => Promise<unknown>]>([
    ['propose', (node) => node.propose('x')],
    ['read', (node) => node.read('x')],
    ['a local read', (node) => node.read('x', { consistency: 'local' })],
    ['openSession', (node) => node.openSession()],
    ['takeSnapshot', (node) => node.takeSnapshot()],
    ['waitFor', (node) => node.waitFor({ applied: 1000 })],
  ])('is refused %s inside apply, and goes on', async (_name, call) => {
    const { errors, start } = calling('apply', isLate, call);
    const run = await start();
    const before = run.clock.now();
    expect((await run.value(run.leader.propose('call'))).result).toBe('call');
    expect(errors.length).toBeGreaterThan(0);
    for (const error of errors) expect(error).toMatchObject(refused);
    expect(run.clock.now() - before).toBeLessThan(1000);
  });

  test('is refused propose inside query', async () => {
    const { errors, start } = calling('query', isLate, (node) => node.propose('x'));
    const run = await start();
    expect(await run.value(run.leader.read('call'))).toBe('call');
    expect(errors).toMatchObject([refused]);
    // It was withdrawn before any log had it.
    expect(run.leader.status().waiting).toBe(0);
  });

  test('may make another query inside query, although commands wait', async () => {
    const { errors, start } = calling('query', isLate, async (node) => {
      expect(await node.read('inner', { consistency: 'local' })).toBe('inner');
    });
    const run = await start();
    const command = run.leader.propose('x');
    expect(await run.value(run.leader.read('call'))).toBe('call');
    await run.value(command);
    expect(errors).toEqual([]);
  });
});

test('a command from elsewhere is accepted during an asynchronous apply', async () => {
  const release: (() => void)[] = [];
  const apply = (command: string) =>
    new Promise<string>((resolve) => release.push(() => resolve(command)));
  const run = await Run.start(() => ({ ...nothing, apply }));
  const first = run.leader.propose('first');
  await run.clock.until(() => release.length === 3);
  const second = run.leader.propose('second');
  for (const go of release.splice(0)) go();
  expect((await run.value(first)).result).toBe('first');
  await run.clock.until(() => release.length === 3);
  for (const go of release.splice(0)) go();
  expect((await run.value(second)).result).toBe('second');
});
