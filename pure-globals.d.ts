// The only globals of Node.js that the pure parts of src may use. See tsconfig.pure.json.
declare class TextEncoder {
  encode(text: string): Uint8Array;
  encodeInto(text: string, target: Uint8Array): { written: number };
}

declare class TextDecoder {
  constructor(encoding: string, options?: { fatal?: boolean; ignoreBOM?: boolean });
  decode(bytes: Uint8Array): string;
}

declare const Buffer: {
  byteLength(text: string): number;
  concat(parts: readonly Uint8Array[]): Uint8Array;
  from(
    source: string | Uint8Array,
    encoding?: 'base64',
  ): Uint8Array & { toString(encoding: 'base64'): string };
};
