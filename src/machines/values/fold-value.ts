// The size of a wrapped input or result, and a quick hash that finds mistakes, not forgeries.

const DOUBLE = new DataView(new ArrayBuffer(8));

/** `value` is bytes, or a small tree of plain values. */
export function foldValue(seed: number, value: unknown): number {
  let hash = mix(seed, (typeof value).length);
  if (typeof value === 'number') {
    DOUBLE.setFloat64(0, Number.isNaN(value) ? 0.1 : value);
    return mix(mix(hash, DOUBLE.getInt32(0)), DOUBLE.getInt32(4));
  }
  if (typeof value === 'string') {
    for (let at = 0; at < value.length; at++) hash = mix(hash, value.charCodeAt(at));
    return mix(hash, value.length);
  }
  if (typeof value !== 'object' || value === null) return mix(hash, value === true ? 1 : 0);
  if (value instanceof Uint8Array) for (const byte of value) hash = mix(hash, byte);
  else if (Array.isArray(value)) for (const item of value) hash = foldValue(hash, item);
  else for (const key in value) hash = foldValue(foldValue(hash, key), Reflect.get(value, key));
  return mix(hash, 2);
}

export function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1) + 0x5f356495;
  return (product << 13) | (product >>> 19);
}

/** Estimates the memory of a wrapped value. Its encoding is at most 1.5 times as long. */
export function bytesOf(value: unknown): number {
  if (typeof value === 'string') return 24 + 2 * value.length;
  if (typeof value !== 'object' || value === null) return 0;
  if (value instanceof Uint8Array) return 200 + value.length;
  let bytes = 56;
  if (Array.isArray(value)) for (const item of value) bytes += 24 + bytesOf(item);
  else for (const key in value) bytes += 24 + 2 * key.length + bytesOf(Reflect.get(value, key));
  return bytes;
}
