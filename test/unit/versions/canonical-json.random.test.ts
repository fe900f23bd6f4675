import { createHash } from 'node:crypto';
import { runInNewContext } from 'node:vm';
import { canonicalJson, type JsonValue, jsonChecksum } from 'coxswain/versions';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { canonicalBytes } from '../../../src/versions/internal.ts';
import { check } from '../../support/versions/runs.ts';

const json = fc.jsonValue() as fc.Arbitrary<JsonValue>;

function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

/** The same value, with the keys of all its objects the other way round. */
function turned(value: unknown): JsonValue {
  if (Array.isArray(value)) return value.map(turned);
  if (typeof value !== 'object' || value === null) return value as JsonValue;
  const members = Object.entries(value).reverse();
  return Object.fromEntries(members.map(([key, member]) => [key, turned(member)]));
}

describe('canonical JSON', () => {
  it.each<[JsonValue, string]>([
    [{ b: [1, { d: null, c: true }], a: 'é' }, '{"a":"é","b":[1,{"c":true,"d":null}]}'],
    [-0, '0'],
    [1e21, '1e+21'],
    ['\ud800', '"\\ud800"'],
    [JSON.parse('{"constructor":1,"__proto__":2}'), '{"__proto__":2,"constructor":1}'],
  ])('writes %j as %s', (value, text) => {
    expect(canonicalJson(value)).toBe(text);
  });

  it('parses back to the same value', async () => {
    await check(json, (value) => {
      expect(JSON.parse(canonicalJson(value))).toEqual(JSON.parse(JSON.stringify(value)));
    });
  });

  it('is encoded as UTF-8', async () => {
    await check(fc.string({ unit: 'binary' }), (text) => {
      expect(Buffer.from(canonicalBytes(text)).toString()).toBe(canonicalJson(text));
    });
  });

  // With JSON.stringify, sites that write keys in different orders would get different checksums.
  it('gives the same checksum whatever the order of the keys', async () => {
    expect(jsonChecksum({ a: 1, b: 2 }, sha256)).toBe(jsonChecksum({ b: 2, a: 1 }, sha256));
    await check(json, (value) => {
      expect(canonicalJson(turned(value))).toBe(canonicalJson(value));
    });
  });

  it('has no bytes for undefined, and for nothing else', () => {
    expect(canonicalBytes(undefined)).toHaveLength(0);
    expect(canonicalBytes('')).toHaveLength(2);
  });

  it.each([Number.NaN, 1n, new Date(0), new Map(), () => 0])(
    'refuses %s, which is not JSON',
    (value) => {
      expect(() => canonicalJson({ value } as unknown as JsonValue)).toThrow(
        expect.objectContaining({ code: 'ERR_INVALID_OPTION' }),
      );
    },
  );

  it('accepts plain objects and lists from another realm, such as node:vm', () => {
    const config = runInNewContext(
      '({ port: 8080, tags: [{ eu: true }], none: Object.create(null) })',
    );
    expect(canonicalJson(config)).toBe('{"none":{},"port":8080,"tags":[{"eu":true}]}');
    for (const other of ['new Date(0)', 'new Map()', 'new (class A {})()', 'new Uint8Array(1)']) {
      expect(() => canonicalJson(runInNewContext(other))).toThrow('accepted: values that JSON');
    }
  });

  it('names the path to the part that it refuses', () => {
    const value = { jobs: [{ name: 'a' }, { 'next run': new Date(0) }] } as unknown as JsonValue;
    expect(() => canonicalJson(value)).toThrow('value.jobs[1]["next run"] is an instance of Date');
  });

  it('refuses a value that is nested too deeply', () => {
    let deep: JsonValue = [];
    for (let level = 1; level < 1000; level++) deep = [deep];
    expect(canonicalJson(deep)).toHaveLength(2000);
    expect(() => canonicalJson([deep])).toThrow('over 1000 levels deep');
  });
});
