// A majority is lost for good: a new cluster out of what one member has left.
import { MemoryStorage } from 'coxswain';
import { backup, recover, stat } from 'coxswain/maintenance';
import { afterEach, describe, expect, it } from 'vitest';
import { Checked } from '../support/cluster/diverging.ts';
import { type Node, type Options, World } from '../support/cluster/nodes.ts';
import { type Disk, DurableReplica } from '../support/cluster/replica.ts';

type More = Partial<Options>;

const SECOND = { cluster: 'second', id: 'a', address: 'a' };
const few = { everyEntries: 20, expansionFactor: 0, keepEntries: 5 };
const old = Array.from({ length: 50 }, (_, at) => `old ${at}`);
let world: World;
let disks: ReadonlyMap<string, MemoryStorage>;

afterEach(async () => {
  await world.close();
  expect(world.faults).toEqual([]);
});

async function stopAll(): Promise<void> {
  await world.close();
  world.nodes.clear();
}

/** Three members that have applied 50 commands, and were stopped. */
async function runFirst(moreOf: (id: string) => More = () => ({})): Promise<void> {
  world = new World('abc');
  disks = new Map(world.ids.map((id) => [id, new MemoryStorage()]));
  for (const id of world.ids) await openFirst(id, moreOf(id));
  const leader = await world.elect('b');
  const session = await world.value(leader.openSession());
  for (const command of old) await world.value(session.propose(command));
  const { commit } = leader.status();
  const isBehind = (node: Node) => node.status().applied < commit || node.status().commit < commit;
  await world.clock.until(() => ![...world.nodes.values()].some(isBehind));
  await stopAll();
}

function openFirst(id: string, more: More = {}): Promise<Node> {
  return world.value(world.open(id, { storage: disk(id), ...more }));
}

function disk(id: string): MemoryStorage {
  return disks.get(id) as MemoryStorage;
}

async function recovered(from: MemoryStorage): Promise<MemoryStorage> {
  const made = new MemoryStorage();
  await recover(
    async () => from,
    async () => made,
    SECOND,
  );
  return made;
}

async function leading(node: Node): Promise<Node> {
  await node.waitFor({ role: 'leader' });
  return node;
}

/** The only member of the second cluster, when it leads. */
async function openSecond(storage: MemoryStorage, more: More = {}): Promise<Node> {
  const { address, cluster, id } = SECOND;
  const bootstrap = [{ id, address }];
  const node = await world.value(world.open(id, { cluster, bootstrap, storage, ...more }));
  return world.value(leading(node));
}

async function grow(node: Node, ids: string, moreOf: (id: string) => More): Promise<void> {
  const { cluster } = SECOND;
  for (const id of ids) await world.value(world.join(id, { cluster, ...moreOf(id) }));
  await world.value(node.changeMembers({ add: [...ids].map((id) => ({ id, address: id })) }));
}

describe('a cluster that is recovered from one member', () => {
  it.each([
    ['a log', {}],
    ['a snapshot and a log', { snapshot: few }],
  ])('has everything that was in %s, accepts writes, and grows', async (_, more) => {
    await runFirst(() => more);
    const node = await openSecond(await recovered(disk('a')), more);
    expect(await world.value(node.read())).toEqual(old);
    expect(node.status().sessions).toBe(1);
    expect(node.members().effective.voters).toEqual([{ id: 'a', address: 'a' }]);
    await grow(node, 'de', () => more);
    await world.value(node.propose('new'));
    expect(await world.value(world.node('e').read())).toEqual([...old, 'new']);
  });

  it('ignores votes and messages of the old members', async () => {
    await runFirst();
    const node = await openSecond(await recovered(disk('a')));
    const others = new Map([...'bc'].map((id) => [id, new MemoryStorage()]));
    const storageOf = (id: string) => ({ storage: others.get(id) as MemoryStorage });
    await grow(node, 'bc', storageOf);
    await world.value(node.propose('new'));
    for (const id of 'bc') await world.value(world.node(id).close());

    // The old two, at the same addresses and under the same ids: a majority of the old cluster.
    for (const id of 'bc') await openFirst(id);
    const usurper = await world.elect('b');
    await world.value(usurper.propose('usurped'));
    const { term } = node.status();
    for (let round = 0; round < 10; round++) {
      node.campaign();
      await world.clock.advance(500);
      expect(node.status()).toMatchObject({ leader: undefined, term });
    }
    for (const id of 'bc') await world.value(world.node(id).close());

    for (const id of 'bc') {
      await world.value(world.join(id, { cluster: SECOND.cluster, ...storageOf(id) }));
    }
    await world.value(node.propose('newer'));
    expect(await world.value(node.read())).toEqual([...old, 'new', 'newer']);
  });

  it('can be made from a member that had joined later, by a snapshot', async () => {
    await runFirst(() => ({ snapshot: few }));
    const nodes: Node[] = [];
    for (const id of world.ids) nodes.push(await openFirst(id, { snapshot: few }));
    const leader = await world.value(Promise.race(nodes.map(leading)));
    const storage = new MemoryStorage();
    await world.value(world.join('d', { storage, snapshot: few }));
    await world.value(leader.changeMembers({ add: [{ id: 'd', address: 'd' }] }));
    await world.value(world.node('d').read());
    await stopAll();
    const node = await openSecond(await recovered(storage));
    expect(await world.value(node.read())).toEqual(old);
    expect(node.members().effective.voters).toEqual([{ id: 'a', address: 'a' }]);
  });

  it('keeps all entries, and says which ones that member knew to be committed', async () => {
    await runFirst();
    for (const id of 'ab') await openFirst(id);
    const leader = await world.elect('a');
    world.network.isolate('a');
    void leader.propose('alone').catch(() => undefined);
    await world.clock.advance(50);
    const { last, commit, term } = leader.status();
    expect(last).toBe(commit + 1);
    await stopAll();
    world.network.heal();
    const made = new MemoryStorage();
    const recovery = await recover(
      async () => disk('a'),
      async () => made,
      SECOND,
    );
    expect(recovery).toMatchObject({ from: 'a', committed: commit, last: { index: last, term } });
    expect(await world.value((await openSecond(made)).read())).toEqual([...old, 'alone']);
  });

  it('forgets earlier comparisons of state machines', async () => {
    const checked = () => ({ stateMachine: new Checked(), verifyEveryEntries: 10 });
    await runFirst(checked);
    const { entries } = await stat(async () => disk('a'));
    expect(entries.verify?.count).toBeGreaterThan(3);
    const node = await openSecond(await recovered(disk('a')), checked());
    await grow(node, 'de', checked);
    for (let at = 0; at < 30; at++) await world.value(node.propose(`new ${at}`));
    for (const each of world.nodes.values()) expect(each.status().diverged).toBe(false);
  });

  it('continues with a machine that stores its state itself', async () => {
    const { clock } = new World('a');
    const kept: Disk = { position: { index: 0, term: 0 }, applied: [] };
    const durable = () => ({ stateMachine: new DurableReplica({ clock }, kept), snapshot: few });
    await runFirst((id) => (id === 'a' ? durable() : {}));
    const node = await openSecond(await recovered(disk('a')), durable());
    await world.value(node.propose('new'));
    expect(await world.value(node.read())).toEqual([...old, 'new']);
  });

  it('can also be made from a backup, on which no member runs', async () => {
    await runFirst();
    const copy = new MemoryStorage();
    await backup(
      async () => disk('c'),
      async () => copy,
    );
    await expect(world.open('c', { storage: copy })).rejects.toMatchObject({
      code: 'ERR_IDENTITY_TAKEN',
      message: expect.stringContaining('a backup of member c'),
    });
    const node = await openSecond(await recovered(copy));
    expect(await world.value(node.read())).toEqual(old);
  });
});
