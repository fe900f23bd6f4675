// Whatever is missing, misspelt or of a wrong type is refused by name, and nothing is written.
import { ConflictDetector, type Decision, decide, resolvers } from 'coxswain/conflicts';
import { ConflictStore, VersionManager, VersionReceiver } from 'coxswain/sync';
import type { Version } from 'coxswain/versions';
import { describe, expect, it } from 'vitest';
import { Site } from '../../support/sync/site.ts';

const { chain, custom, lastWriterWins, mergeNonNull, route, siteWins, threeWayJson } = resolvers;
const code = 'ERR_INVALID_OPTION';

/** A call as plain JavaScript makes it, without a compiler that would object. */
type Call = (...parameters: readonly unknown[]) => unknown;

function loose(target: object, name: string): Call {
  const call: unknown = Reflect.get(target, name);
  return (...parameters) => Reflect.apply(call as Call, target, parameters);
}

describe('VersionManager', () => {
  it.each<[name: string, parameters: readonly unknown[], message: string]>([
    ['createVersion', ['k', undefined], 'value'],
    ['createVersion', [7, 1], 'key'],
    ['createVersion', ['k', 1, { ifRevison: 1 }], "'ifRevison'"],
    ['createVersion', ['k', new Map()], 'Map'],
    ['deleteCurrent', ['k', { because: 'x' }], "'because'"],
    ['getCurrent', ['k', { consistancy: 'local' }], "'consistancy'"],
    ['getCurrent', [undefined], 'key'],
    ['getVersion', ['k', undefined], 'version'],
    ['getVersion', ['k', '1'], 'version'],
    ['getVersion', ['k', 1, { at: 3 }], "'at'"],
    ['rollbackVersion', ['k', undefined], 'version'],
    ['rollbackVersion', ['k', 1, { reasn: 'x' }], "'reasn'"],
    ['findBase', [undefined, undefined], 'version'],
    ['pin', ['k', '1', 'tag'], 'version'],
    ['pin', ['k', 1, 'tag', { timeout: 5 }], "'timeout'"],
    ['unpin', ['k'], 'version'],
    ['prune', [{ maxVersion: 3 }], 'maxVersion'],
    ['prune', [{ maxVersions: 3 }, { timeoutMs: '5' }], 'timeoutMs'],
  ])('rejects the call %s%j instead of throwing', async (name, parameters, message) => {
    const { machine, versions } = await Site.create('eu');
    await versions.createVersion('k', 1);
    const { revision } = machine;
    const error = expect.objectContaining({ code, message: expect.stringContaining(message) });
    await expect(loose(versions, name)(...parameters)).rejects.toEqual(error);
    expect(machine.revision).toBe(revision);
  });

  it('fails at the first version of a history if an option is misspelt', async () => {
    const { versions } = await Site.create('eu');
    await versions.createVersion('k', 1);
    for (const range of [{ limit: 3 }, { befor: 3 }, { before: '3' }, null]) {
      const history = loose(versions, 'getVersionHistory')('k', range) as AsyncGenerator;
      await expect(history.next()).rejects.toMatchObject({ code });
    }
  });

  it('throws from compareVersions if an argument is not a version', async () => {
    const { versions } = await Site.create('eu');
    const version = await versions.createVersion('k', 1);
    expect(() => loose(versions, 'compareVersions')(version, { key: 'k' })).toThrow('compareV');
  });
});

describe('options of the classes', () => {
  it.each([
    ['VersionManager', VersionManager],
    ['VersionReceiver', VersionReceiver],
    ['ConflictStore', ConflictStore],
  ])('%s names the option that is wrong, missing or misspelt', async (name, Class) => {
    const { options } = await Site.create('eu');
    const make = (change: object) => () => Reflect.construct(Class, [{ ...options, ...change }]);
    expect(make({})).not.toThrow();
    expect(make({ resolver: lastWriterWins(), maxConflicts: 5 })).not.toThrow();
    for (const [change, message] of [
      [{ resolvr: lastWriterWins() }, "'resolvr'"],
      [{ namespace: undefined }, 'namespace'],
      [{ proposer: {} }, 'proposer'],
      [{ maxConflicts: '5' }, 'maxConflicts'],
      [{ resolverTimeoutMs: 0 }, 'resolverTimeoutMs'],
      [{ codec: { encode: () => 1 } }, 'codec'],
    ] as const) {
      expect(make(change)).toThrow(expect.objectContaining({ code }));
      expect(make(change)).toThrow(`${name}: `);
      expect(make(change)).toThrow(message);
    }
  });

  it('VersionReceiver refuses a resolver that is not one', async () => {
    const site = await Site.create('eu');
    const resolver = { name: 'mine', resolve: () => ({ type: 'source' }) };
    expect(() => site.receiver({ resolver: resolver as never })).toThrow('deterministic');
  });
});

it.each<[string, () => unknown]>([
  ['chain: resolver 2', () => Reflect.apply(chain, undefined, [lastWriterWins(), lastWriterWins])],
  ['custom: deterministic', () => Reflect.apply(custom, undefined, ['mine', () => 1, {}])],
  [
    "'determinstic'",
    () => Reflect.apply(custom, undefined, ['m', () => 1, { determinstic: true }]),
  ],
  ['lastWriterWins: by', () => lastWriterWins({ by: 'at' as never })],
  ["'field'", () => lastWriterWins({ field: 'at' } as never)],
  ['mergeNonNull: prefer', () => mergeNonNull({ prefer: 'sender' as never })],
  ['threeWayJson: arrays', () => threeWayJson({ arrays: { key: 'id' } as never })],
  ["'onOverlaps'", () => threeWayJson({ onOverlaps: lastWriterWins() } as never)],
  ['siteWins: names', () => siteWins(['eu@1'])],
  ['siteWins: names', () => siteWins('eu' as never)],
  ['routes[0]', () => route([{ match: () => true } as never], lastWriterWins())],
  ['route: otherwise', () => route([], undefined as never)],
  ["'forbid'", () => new ConflictDetector({ forbid: () => true } as never)],
])('an invalid resolver is refused: %s', (message, make) => {
  expect(make).toThrow(expect.objectContaining({ code }));
  expect(make).toThrow(message);
});

it('a resolver that returns "merged" without a value fails, and does not delete the key', () => {
  const answer = { type: 'merged', vaule: 1 } as never;
  const resolver = custom<unknown>('mine', () => answer, { deterministic: true });
  expect(() => decide(resolver, {} as never)).toThrow('without a value');
});

describe('a received version', () => {
  it('is refused with the name of the missing field', async () => {
    const [eu, us] = [await Site.create('eu'), await Site.create('us')];
    await eu.versions.createVersion('k', 1);
    const version = eu.latest();
    const optional = ['contentType'];
    for (const field of Object.keys(version).filter((field) => !optional.includes(field))) {
      const { [field as keyof Version]: _, ...rest } = version;
      const error = { code: 'ERR_VERSION_RECORD', message: expect.stringContaining(field) };
      await expect(us.receiver().receive(rest as Version), field).rejects.toMatchObject(error);
    }
    for (const nothing of [undefined, null, 7, 'version']) {
      const received = loose(us.receiver(), 'receive')(nothing);
      await expect(received).rejects.toMatchObject({ code: 'ERR_VERSION_RECORD' });
    }
    expect(us.machine.revision).toBe(0);
  });
});

it('a decision about a conflict is refused if a part of it is missing or misspelt', async () => {
  const [eu, us] = [await Site.create('eu'), await Site.create('us')];
  for (const site of [eu, us]) await site.versions.createVersion('k', site.options.by);
  const { conflicts } = us.receiver({ resolver: resolvers.manual() });
  await us.receiver({ resolver: resolvers.manual() }).receive(eu.latest());
  for await (const stored of conflicts.list({ isOpen: true })) {
    const resolve = loose(conflicts, 'resolve');
    const { revision } = us.machine;
    for (const parameters of [
      [stored, { type: 'merged', by: 'ann', vaule: 1 }],
      [stored, { type: 'merged', by: 'ann' }],
      [stored, { type: 'source' }],
      [stored, { type: 'sorce', by: 'ann' }],
      [stored, { type: 'source', by: 'ann' }, { resaon: 'x' }],
      [stored.id, { type: 'source', by: 'ann' }],
      [stored],
    ]) {
      await expect(resolve(...parameters)).rejects.toMatchObject({ code });
    }
    expect(us.machine.revision).toBe(revision);
    await conflicts.resolve(stored, { type: 'source', by: 'ann' } satisfies Decision<unknown>);
  }
  const list = loose(conflicts, 'list')({ open: true }) as AsyncGenerator;
  await expect(list.next()).rejects.toMatchObject({ code });
  await expect(loose(conflicts, 'about')()).rejects.toMatchObject({ code });
  await expect(loose(conflicts, 'get')()).rejects.toMatchObject({ code });
});
