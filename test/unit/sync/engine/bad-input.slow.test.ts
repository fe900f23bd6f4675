// Messages and versions that a site cannot apply. Each is refused or set aside, and everything else
// is still replicated.
import type { Version } from 'coxswain/versions';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import type { SyncRequest, SyncResponse } from '../../../../src/sync/protocol/index.ts';
import { type EngineSite, SyncWorld } from '../../../support/sync/sync-world.ts';

const codec = new MessageCodec(await loadChecksum());

let world: SyncWorld;
let eu: EngineSite;
let us: EngineSite;
beforeEach(async () => {
  world = new SyncWorld();
  // Only `us` sends requests, so each test sees one error, and always on the same side.
  eu = await world.site('eu', { peers: [{ site: 'us' }] });
  us = await world.site('us', { peers: ['eu'] });
  await eu.keys().set('first', 1);
  await world.clock.until(() => us.get('first') === 1);
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

/** Everything arrives once nothing is wrong any more. */
async function expectToGoOn(): Promise<void> {
  world.lines.heal();
  await eu.keys().set('later', 'from eu');
  await us.keys().set('later', 'from us', {});
  await us.keys().set('later still', 'from us');
  await world.agree();
  expect(eu.get('later still')).toBe('from us');
  expect(us.get('later')).toBe(eu.get('later'));
}

const flipped = (bytes: Uint8Array, at: number) => bytes.with(at, (bytes[at] ?? 0) ^ 1);

describe('a response', () => {
  test.each<[string, (bytes: Uint8Array) => Uint8Array, string]>([
    ['is empty', () => new Uint8Array(0), 'damaged'],
    ['is short', (bytes) => bytes.subarray(0, -3), 'damaged'],
    ['is long', (bytes) => Buffer.concat([bytes, bytes]), 'damaged'],
    ['has a wrong bit', (bytes) => flipped(bytes, bytes.length - 20), 'damaged'],
    ['is a page of a proxy', () => Buffer.from('<html>502 Bad Gateway</html>'), 'damaged'],
    ['has a newer format', (bytes) => bytes.with(0, 3), 'format 3'],
  ])('that %s is not applied, and is requested again', async (_what, change, reason) => {
    const before = us.machine.revision;
    world.lines.onResponse = ({ bytes }) => change(bytes);
    await eu.keys().set('a', 1);
    await world.clock.advance(120_000);
    expect(us.machine.revision).toBe(before);
    expect(us.status()).toMatchObject({ reason: expect.stringContaining(reason) });
    await expectToGoOn();
    expect([us.get('a'), us.status().reason]).toEqual([1, undefined]);
  });

  test('is refused whichever of its bytes is damaged', async () => {
    let response = new Uint8Array(0);
    world.lines.onResponse = ({ bytes }) => {
      response = Uint8Array.from(bytes);
      return bytes;
    };
    await eu.keys().set('a', 1);
    await world.clock.until(() => us.get('a') === 1);
    codec.decodeResponse(response);
    for (const at of response.keys()) {
      expect(() => codec.decodeResponse(flipped(response, at)), `byte ${at}`).toThrow();
    }
  });

  test('from another site than the one that was addressed is refused', async () => {
    world.lines.onResponse = ({ bytes }) => {
      const response = codec.decodeResponse(bytes);
      return codec.encode({ ...response, header: { ...response.header, site: 'ap@1' } });
    };
    await eu.keys().set('a', 1);
    await world.clock.until(() => us.status().state === 'refused');
    expect(us.status().reason).toBe('eu belongs to the site ap, not to eu');
    await world.clock.advance(1);
    const asked = world.lines.asked.length;
    await world.clock.advance(55_000);
    expect(world.lines.asked.length - asked, 'questions while the streams rest').toBe(0);
    await expectToGoOn();
    expect(us.get('a')).toBe(1);
  });
});

describe('a request', () => {
  /** Changes each request from `us`. */
  function change(how: (request: SyncRequest) => object): void {
    world.lines.onRequest = ({ bytes }) => {
      const request = codec.decodeRequest(bytes);
      return codec.encode({ ...request, ...how(request) } as SyncRequest);
    };
  }

  test('in the name of another site is refused, and the sending stream rests', async () => {
    change(({ header }) => ({ header: { ...header, site: 'ap@1' } }));
    const before = eu.machine.revision;
    await us.keys().set('a', 1);
    await world.clock.until(() => us.status().state === 'refused');
    expect(us.status().reason).toContain("'us' calls itself 'ap'");
    expect(eu.machine.revision).toBe(before);
    await expectToGoOn();
    expect(eu.get('a')).toBe(1);
  });

  test('by a site that is not a peer is refused, and served once it is one', async () => {
    const ap = await world.site('ap', { peers: ['eu'] });
    await ap.keys().set('a', 1);
    await world.clock.until(() => ap.status().state === 'refused');
    expect(ap.status().reason).toContain("eu has no peer 'ap'");
    eu.engine.addPeer({ site: 'ap' });
    await world.agree();
    expect(us.get('a')).toBe(1);
  });

  test.each([
    ['without limits', { limits: undefined }],
    ['with limits that are no numbers', { limits: { maxKeys: 'all', maxBytes: 'all' } }],
    ['of an unknown type', { type: 'peek' }],
  ])('%s is refused', async (_what, fields) => {
    await world.clock.until(() => us.isCurrent);
    change(({ type }) => (type === 'pull' ? fields : {}));
    await world.clock.until(() => us.status().reason !== undefined);
    expect(us.status().reason).toContain('a request from another site');
    await expectToGoOn();
  });
});

describe('a version', () => {
  /** Changes the version of `key` on its way to `us`. */
  function change(key: string, how: (version: Version) => object): void {
    world.lines.onResponse = ({ bytes }) => {
      const response: SyncResponse = codec.decodeResponse(bytes);
      if (response.batch === undefined) return bytes;
      const versions = response.batch.versions.map((version) => {
        return version.key === key ? ({ ...version, ...how(version) } as Version) : version;
      });
      return codec.encode({ ...response, batch: { ...response.batch, versions } });
    };
  }

  test.each<[string, (version: Version) => object]>([
    ['with a wrong checksum', () => ({ checksum: '0123456789abcdef' })],
    ['of a wrong type', () => ({ kind: 'delete' })],
    ['from a site without an epoch', () => ({ stamp: stampOf({ site: 'eu', revision: 9 }) })],
    ['with the revision 0', () => ({ stamp: stampOf({ site: 'eu@1', revision: 0 }) })],
  ])('%s is set aside, and the others of its batch are applied', async (_what, how) => {
    change('bad', how);
    us.engine.pause();
    for (const key of ['good', 'bad', 'better']) await eu.keys().set(key, 1);
    us.engine.resume();
    await world.clock.until(() => us.get('better') === 1);
    expect([us.get('good'), us.get('bad'), us.status().deadLetters]).toEqual([1, undefined, 1]);
    await world.clock.advance(60_000);
    expect(us.status().deadLetters).toBe(1);

    world.lines.heal();
    await eu.keys().set('bad', 2);
    await world.agree();
    expect([us.get('bad'), us.status().deadLetters]).toEqual([2, 0]);
    await expectToGoOn();
  });

  test('of a wrong type cannot be retried, and its dead letter stays', async () => {
    change('bad', () => ({ stamp: stampOf({ site: 'eu', revision: 9 }) }));
    await eu.keys().set('bad', 1);
    await world.clock.until(() => us.status().deadLetters === 1);
    const [{ id, message }] = us.engine.deadLetters.list();
    await expect(us.engine.deadLetters.retry(id)).rejects.toMatchObject({
      code: 'ERR_VERSION_RECORD',
      message: expect.stringContaining(message),
    });
    expect(us.status().deadLetters).toBe(1);
  });

  function stampOf(dot: Version['stamp']['dot']): Version['stamp'] {
    return { dot, ctx: { [dot.site]: dot.revision }, hlc: '0000000000000001' };
  }

  test('that was early and has a wrong checksum is still kept when its time comes', async () => {
    change('bad', () => ({ checksum: '0123456789abcdef' }));
    eu.skewMs = 100_000;
    await eu.keys().set('bad', 1);
    await world.clock.until(() => us.status().deadLetters === 1);
    await world.clock.advance(120_000);
    expect([us.get('bad'), us.status().deadLetters]).toEqual([undefined, 1]);
    const { revision } = us.machine;
    await world.clock.advance(60_000);
    expect(us.machine.revision, 'nothing is written about it again').toBe(revision);
  });
});
