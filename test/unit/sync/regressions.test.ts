// Each check is run with a naive version manager, which fails it, and with VersionManager.
import { ConflictDetector } from 'coxswain/conflicts';
import { byteValues, KvClient } from 'coxswain/kv';
import { VersionManager } from 'coxswain/sync';
import type { Version } from 'coxswain/versions';
import { describe, expect, it } from 'vitest';
import { NaiveVersions, type Row } from '../../support/sync/naive-versions.ts';
import { Site } from '../../support/sync/site.ts';

/** Both functions tell whether the version manager behaves as the title says. */
interface Question {
  readonly title: string;
  naive(versions: NaiveVersions): Promise<boolean> | boolean;
  ours(site: Site): Promise<boolean>;
}

const distinct = (numbers: readonly number[]) => new Set(numbers).size === numbers.length;
const BOTH = ['one', 'two'] as const;
const row = (change: Partial<Row>): Row => ({
  key: 'k',
  version: 1,
  text: '1',
  checksum: 'a',
  by: 'ann',
  ...change,
});

const questions: readonly Question[] = [
  {
    title: 'notices different contents with equal version numbers',
    naive: (versions) => {
      const [local, remote] = [row({}), row({ text: '2', checksum: 'b' })];
      // A pull asks only whether the other one's number is higher.
      return remote.version > local.version || versions.compare(local, remote) === 'identical';
    },
    ours: async (site) => {
      const other = await Site.create('us');
      await site.versions.createVersion('k', 1);
      await other.versions.createVersion('k', 2);
      return (await site.receiver().receive(other.latest())).type === 'resolved';
    },
  },
  {
    title: 'makes a written version current at once',
    naive: async (versions) => {
      const writing = versions.create('k', 'slow', 'ann');
      while (versions.rows.length === 0) await Promise.resolve();
      const current = await versions.current('k');
      await writing;
      return current !== undefined;
    },
    ours: async ({ machine, versions }) => {
      const writing = versions.createVersion('k', 'slow');
      while (machine.revision === 0) await Promise.resolve();
      const current = await versions.getCurrent('k');
      await writing;
      return current !== undefined;
    },
  },
  {
    title: 'gives two concurrent writers two version numbers',
    naive: async (versions) => {
      const made = await Promise.all(BOTH.map((text) => versions.create('k', text, 'ann')));
      return distinct(made.map(({ version }) => version));
    },
    ours: async ({ versions }) => {
      const made = await Promise.all(BOTH.map((text) => versions.createVersion('k', text)));
      return distinct(made.map(({ version }) => version));
    },
  },
  {
    title: 'gives equal values the same checksum',
    naive: async (versions) => {
      const a = await versions.create('k', { x: 1, y: 2 }, 'ann');
      return a.checksum === (await versions.create('k', { y: 2, x: 1 }, 'ann')).checksum;
    },
    ours: async ({ versions }) => {
      const a = await versions.createVersion('k', { x: 1, y: 2 });
      return a.checksum === (await versions.createVersion('k', { y: 2, x: 1 })).checksum;
    },
  },
  {
    title: 'makes the latest version current although an earlier writer is slow',
    naive: async (versions) => {
      const slow = versions.create('k', 'slow', 'ann');
      while (versions.rows.length === 0) await Promise.resolve();
      await Promise.all([slow, versions.create('k', 'fast', 'ben')]);
      return (await versions.current('k'))?.text === '"fast"';
    },
    ours: async ({ versions }) => {
      await Promise.all(['slow', 'fast'].map((text) => versions.createVersion('k', text)));
      return (await versions.getCurrent('k'))?.content === 'fast';
    },
  },
  {
    title: 'calls versions of two keys unrelated, and equal contents identical',
    naive: (versions) =>
      versions.compare(row({}), row({ key: 'other' })) !== 'identical' &&
      versions.compare(row({}), row({ version: 2 })) === 'identical',
    ours: async ({ versions }) => {
      const made: Version<unknown>[] = [];
      for (const key of ['k', 'k', 'other']) made.push(await versions.createVersion(key, 1));
      const [a, b, other] = made as [Version<unknown>, Version<unknown>, Version<unknown>];
      const types = [versions.compareVersions(a, b).type, versions.compareVersions(a, other).type];
      return `${types}` === 'identical,unrelated';
    },
  },
  {
    title: 'reads a long history in pages',
    naive: async (versions) => {
      for (let at = 0; at < 1500; at++) versions.rows.push(row({ version: at }));
      await versions.history('k');
      return versions.mostRead <= 1000;
    },
    ours: async ({ options, versions }) => {
      for (let at = 0; at < 1500; at++) await versions.createVersion('k', at);
      const pages: number[] = [];
      const { read, propose } = options.proposer;
      const proposer: typeof options.proposer = {
        propose,
        read: async (query, wait) => {
          const answer = await read(query, wait);
          pages.push(answer.versions.length);
          return answer;
        },
      };
      const counted = new VersionManager({ ...options, proposer });
      for await (const _ of counted.getVersionHistory('k'));
      return pages.length === 2 && Math.max(...pages) <= 1000;
    },
  },
  {
    title: 'records the author of a rollback, and makes it current',
    naive: async (versions) => {
      for (const text of BOTH) await versions.create('k', text, 'ann');
      const { by } = await versions.rollback('k', 1);
      return by === 'ann' && (await versions.current('k'))?.text === '"one"';
    },
    ours: async ({ options, versions }) => {
      for (const text of BOTH) await versions.createVersion('k', text);
      const { createdBy } = await versions.rollbackVersion('k', 1);
      return createdBy === options.by && (await versions.getCurrent('k'))?.content === 'one';
    },
  },
  {
    title: 'limits a history that nobody reads',
    naive: async (versions) => {
      for (let at = 0; at < 50; at++) await versions.create('k', at, 'ann');
      return (await versions.history('k')).length < 50;
    },
    ours: async ({ options }) => {
      const site = await Site.create('eu', { keepRevisions: 10, keepVersions: 3 });
      for (let at = 0; at < 50; at++) await site.versions.createVersion('k', at);
      const keys = new KvClient({ ...options, ...site.options, codec: byteValues() });
      return (await keys.history('k')).length < 50;
    },
  },
  {
    title: 'takes lag for no conflict, and finds the same conflict again at the next comparison',
    naive: (versions) => {
      const [local, remote] = [row({}), row({ text: '2', checksum: 'b' })];
      const [first, next] = [versions.detect(local, remote), versions.detect(local, remote)];
      return first === next && versions.detect(local, row({ version: 2 })) === undefined;
    },
    ours: async (site) => {
      const other = await Site.create('us');
      await site.versions.createVersion('k', 1);
      await other.versions.createVersion('k', 2);
      const detector = new ConflictDetector();
      const first = site.latest();
      const ids = [1, 2].map(() => detector.detect(first, other.latest())?.id);
      const isSame = ids[0] !== undefined && ids[0] === ids[1];
      await site.versions.createVersion('k', 3);
      return isSame && detector.detect(first, site.latest()) === undefined;
    },
  },
  {
    title: 'compares contents, whatever the version numbers',
    naive: (versions) => {
      const later = { version: 2 };
      const same = versions.compare(row({}), row(later));
      return same !== versions.compare(row({}), row({ ...later, checksum: 'b' }));
    },
    ours: async ({ versions }) => {
      const made: Version<unknown>[] = [];
      for (const value of [1, 1, 2]) made.push(await versions.createVersion('k', value));
      const [a, same, other] = made as [Version<unknown>, Version<unknown>, Version<unknown>];
      return versions.compareVersions(a, same).type !== versions.compareVersions(a, other).type;
    },
  },
  {
    title: 'calls a conflict resolved only once the key is written',
    naive: async (versions) => {
      const conflict = { status: 'open' };
      const resolving = versions.resolve(conflict, 'k', 'theirs');
      while (conflict.status === 'open') await Promise.resolve();
      // Now the process might end.
      const isDone = versions.rows.length > 0;
      await resolving;
      return isDone;
    },
    ours: async (site) => {
      const { machine } = site;
      const other = await Site.create('us');
      other.timeMs++;
      await site.versions.createVersion('k', 'ours');
      await other.versions.createVersion('k', 'theirs');
      const receiving = site.receiver().receive(other.latest());
      const conflicts = { type: 'list', namespace: 'n.conflicts', prefix: '', limit: 1 } as const;
      while (machine.query(conflicts).versions.length === 0) await Promise.resolve();
      const isDone = site.latest().checksum === other.latest().checksum;
      await receiving;
      return isDone;
    },
  },
];

describe('unlike a naive version manager, VersionManager', () => {
  it.each(questions)('$title', async ({ naive, ours }) => {
    expect(await naive(new NaiveVersions()), 'the naive way').toBe(false);
    expect(await ours(await Site.create('eu')), 'ours').toBe(true);
  });
});
