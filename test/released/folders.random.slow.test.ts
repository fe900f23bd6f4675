// Folders that earlier builds wrote open with the code at hand, and all that was in them is there:
// those of release 0.1.0, and those of FileStorage when its segments had format 1.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { MemoryNetwork, RaftNode, systemClock } from 'coxswain';
import { FileStorage, FileVersionStore } from 'coxswain/file';
import { KvClient, KvMachine, type KvProposer } from 'coxswain/kv';
import { LevelStorage, LevelVersionStore } from 'coxswain/level';
import { convert, verify } from 'coxswain/maintenance';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { howMany } from '../support/how-many.ts';
import { MADE_MS, MEMBERS, NAMESPACE, readConflicts, readContents, SITE } from './contents.ts';

let root: string;

const expected = (name: string) => JSON.parse(readFileSync(join(root, `${name}.json`), 'utf8'));

async function startMembers(storage: typeof FileStorage | typeof LevelStorage) {
  const network = new MemoryNetwork();
  const clock = { ...systemClock, wallMs: () => MADE_MS + systemClock.now() };
  return Promise.all(
    MEMBERS.map(async (member) =>
      RaftNode.open({
        cluster: 'members',
        ...member,
        bootstrap: MEMBERS,
        clock,
        stateMachine: await KvMachine.create({ site: SITE }),
        storage: await storage.open(join(root, member.id)),
        transport: network.transport(member.id),
      }),
    ),
  );
}

async function write(proposer: KvProposer, text: string): Promise<void> {
  await new KvClient<string>({ proposer, namespace: NAMESPACE }).set('new', text);
}

const kinds = [
  {
    title: 'folders of release 0.1.0',
    archive: '0.1.0',
    isConverted: false,
    storage: LevelStorage,
    versionStore: LevelVersionStore,
  },
  {
    title: 'folders of FileStorage with format 1',
    archive: 'file-1',
    isConverted: false,
    storage: FileStorage,
    versionStore: FileVersionStore,
  },
  {
    title: 'folders of release 0.1.0 that were converted',
    archive: '0.1.0',
    isConverted: true,
    storage: FileStorage,
    versionStore: FileVersionStore,
  },
] as const;

describe.each(kinds.slice(0, howMany(2, 3)))(
  '$title',
  ({ archive, isConverted, storage, versionStore }) => {
    beforeEach(() => {
      root = mkdtempSync(join(tmpdir(), 'coxswain-released-'));
      const path = fileURLToPath(new URL(`${archive}.tar.gz`, import.meta.url));
      execFileSync('tar', ['-xzf', path, '-C', root]);
    });

    afterEach(() => rmSync(root, { recursive: true, force: true }));

    async function check(name: string): Promise<void> {
      const folder = join(root, name);
      if (isConverted) expect((await convert(folder, { remove: true })).isNew).toBe(true);
      const { entries, findings } = await verify(folder);
      expect(findings).toEqual([]);
      expect(entries).toBeGreaterThan(0);
    }

    test('of one process have every version, pin and conflict, and take writes', async () => {
      await check('store');
      const open = () => versionStore.open(join(root, 'store'), { site: SITE });
      const store = await open();
      expect(await readContents(store)).toMatchObject(expected('store'));
      const conflicts = await readConflicts({ proposer: store, namespace: NAMESPACE });
      expect(conflicts).toMatchObject(expected('conflicts'));
      await write(store, 'and on');
      await store.close();
      const again = await open();
      const keys = new KvClient<string>({ proposer: again, namespace: NAMESPACE });
      expect((await keys.get('new'))?.content).toBe('and on');
      await again.close();
    });

    test('of a cluster have every version and lease on each member, and take writes', async () => {
      for (const { id } of MEMBERS) await check(id);
      const nodes = await startMembers(storage);
      const { lease, ...contents } = expected('members');
      for (const node of nodes) expect(await readContents(node)).toMatchObject(contents);
      const [node] = nodes;
      expect((await node?.propose({ type: 'renew', lease }))?.result).toMatchObject({ ok: true });
      await node?.propose({ type: 'revoke', lease });
      const name = { namespace: NAMESPACE, key: 'leased' };
      expect((await node?.read({ type: 'get', ...name }))?.versions).toEqual([]);
      for (const each of nodes) await write(each, 'and on');
      await Promise.all(nodes.map((each) => each.close()));
    });
  },
);
