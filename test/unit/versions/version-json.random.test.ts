import { isDeepStrictEqual } from 'node:util';
import { type Version, versionFromJson, versionToJson } from 'coxswain/versions';
import { describe, expect, test } from 'vitest';
import { anyVersion } from '../../support/versions/any-version.ts';
import { versionOf } from '../../support/versions/records.ts';
import { check } from '../../support/versions/runs.ts';

const encode = (text: string) => new TextEncoder().encode(text);

describe('a version in JSON', () => {
  test('is the same version again after it was a text', async () => {
    const holds = (version: Version) => {
      const text = JSON.stringify(versionToJson(version));
      const again = versionFromJson(JSON.parse(text));
      if (!isDeepStrictEqual(again, version)) expect(again).toEqual(version);
    };
    await check(anyVersion, holds, 0.1);
  });

  test.each([
    ['a value that people can read', '{"open":true}', { value: { open: true } }],
    [
      'bytes when the value would get other bytes',
      '{ "open": true }',
      { bytes: 'eyAib3BlbiI6IHRydWUgfQ==' },
    ],
    ['bytes for what is no JSON', 'plain', { bytes: 'cGxhaW4=' }],
  ])('has %s', (_title, text, shown) => {
    expect(versionToJson(versionOf({ content: encode(text) }))).toMatchObject(shown);
  });

  test.each([
    ['it', []],
    ["'vlaue'", { ...(versionToJson(versionOf()) as object), vlaue: 1 }],
    ['its content', { ...(versionToJson(versionOf()) as object), value: 1 }],
    ["'bytes'", { ...(versionToJson(versionOf()) as object), bytes: 'a_b=' }],
    ['stamp', { ...(versionToJson(versionOf()) as object), stamp: 1 }],
  ])('is refused for %s by a typed error that says so', (field, input) => {
    expect(() => versionFromJson(input)).toThrow(
      expect.objectContaining({
        code: 'ERR_VERSION_RECORD',
        message: expect.stringContaining(`refused for ${field}; accepted: `),
      }),
    );
  });
});
