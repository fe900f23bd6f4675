// In a test that Jest runs, Uint8Array is from one realm, and the other typed arrays from another.
import { runInNewContext } from 'node:vm';
import { msgpackr } from 'coxswain';
import { afterEach, expect, test, vi } from 'vitest';

afterEach(() => void vi.unstubAllGlobals());

test.each(['Int8Array', 'Float64Array', 'BigUint64Array'])(
  'a %s has the same bytes if its class is from another realm than Uint8Array',
  (name) => {
    const { buffer } = Uint8Array.from({ length: 24 }, (_, at) => at);
    const sample = () => new (Reflect.get(globalThis, name))(buffer, 8, 2);
    const codec = msgpackr<unknown>();
    const expected = [...codec.encode(sample())];
    vi.stubGlobal(name, runInNewContext(name));
    const bytes = codec.encode(sample());
    expect([...bytes]).toEqual(expected);
    expect(codec.decode(bytes)).toStrictEqual(sample());
  },
);
