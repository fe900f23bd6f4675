import { checkVersion, type Version } from 'coxswain/versions';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isUsualVersion } from '../../../src/versions/internal.ts';
import { FIRST, versionOf } from '../../support/versions/records.ts';
import { check } from '../../support/versions/runs.ts';

const full = versionOf({
  contentType: 'application/json',
  kind: 'rollback',
  rolledBackTo: 1,
  parents: [FIRST.dot],
  reason: 'too early',
  labels: { ticket: '7' },
  settled: true,
});

const MANY_SITES = Object.fromEntries(Array.from({ length: 1001 }, (_, at) => [`a@${at}`, 1]));

describe('checkVersion', () => {
  it.each([
    ['with only the required fields', versionOf()],
    ['of all fields', full],
    ['that is deleted', versionOf({ kind: 'delete', deleted: true, content: undefined })],
  ])('accepts a version %s', (_title, version) => {
    expect(checkVersion(version)).toEqual(version);
  });

  it('is needed for a version that has more than the usual fields, and not for a plain one', () => {
    expect(isUsualVersion(versionOf())).toBe(true);
    expect(isUsualVersion(full)).toBe(false);
  });

  it('drops fields that a version does not have', () => {
    const odd: unknown = JSON.parse('{"__proto__":{"admin":true},"extra":1}');
    const taken = checkVersion({ ...full, ...(odd as object) });
    expect(taken).toEqual(full);
    expect('admin' in taken).toBe(false);
  });

  it.each<[string, object]>([
    ['key', { key: 1 }],
    ['settled', { settled: false }],
    ['version', { version: 0 }],
    ['revision', { revision: 1.5 }],
    ['content', { content: 'text' }],
    ['content', { deleted: true }],
    ['deleted', { deleted: undefined }],
    ['checksum', { checksum: 'AA' }],
    ['checksumAlgorithm', { checksumAlgorithm: 'md5' }],
    ['kind', { kind: 'constructor' }],
    ['kind', { kind: 'delete' }],
    ['parents', { parents: {} }],
    ['parents[1].site', { parents: [FIRST.dot, { site: 'a', revision: 1 }] }],
    ['rolledBackTo', { kind: 'rollback', rolledBackTo: undefined }],
    ['rolledBackTo', { kind: 'write' }],
    ['createdAt', { createdAt: Number.NaN }],
    ['labels', { labels: { ticket: 7 } }],
    ['stamp', { stamp: undefined }],
    ['stamp.ctx', { stamp: { ...FIRST, ctx: {} } }],
    ['stamp.ctx', { stamp: { ...FIRST, ctx: { 'a@1': 1, constructor: 1 } } }],
    ["stamp.ctx['b@1']", { stamp: { ...FIRST, ctx: { 'a@1': 1, 'b@1': '2' } } }],
    ['stamp.ctx', { stamp: { ...FIRST, ctx: MANY_SITES } }],
    ['stamp.hlc', { stamp: { ...FIRST, hlc: 'now' } }],
  ])('names the field %s when it is wrong', (field, change) => {
    const message = `a version from elsewhere is refused for ${field}; accepted: `;
    const plain = { ...versionOf(), ...change } as Version;
    if (isUsualVersion(plain)) expect(checkVersion(plain)).toEqual(plain);
    expect(() => checkVersion({ ...full, ...change })).toThrow(
      expect.objectContaining({
        code: 'ERR_VERSION_RECORD',
        message: expect.stringContaining(message),
      }),
    );
  });

  it('refuses values that are not versions with ERR_VERSION_RECORD', async () => {
    const field = fc.constantFrom(...Object.keys(full));
    const whole = fc.constantFrom(full, versionOf());
    const broken = fc.tuple(whole, field, fc.anything()).map(([version, name, value]) => ({
      ...version,
      [name]: value,
    }));
    await check(fc.oneof(broken, fc.anything()), (input) => {
      try {
        checkVersion(input);
      } catch (error) {
        expect(error).toMatchObject({ code: 'ERR_VERSION_RECORD' });
        expect(isUsualVersion(input as Version)).toBe(false);
      }
    });
  });
});
