// The names that other folders of this library use, and that are not part of the API.
export { CELL_BYTES } from './cells.ts';
export { KeyedHash } from './keyed-hash.ts';
export { SUMMARY_BYTES } from './summary.ts';
