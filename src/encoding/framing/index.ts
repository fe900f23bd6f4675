// Messages in a stream of bytes, each behind its length and kind.
export { HEADER_BYTES, writeHeader } from './message-header.ts';
export { MessageReader } from './message-reader.ts';
