export { isDense, isSafeText, UnsupportedValue } from './escape-value.ts';
export { decodeValue, encodeValue, msgpackr, msgpackrCodec } from './msgpackr-codec.ts';
export { propertyStep, refusalText, shownKey } from './value-paths.ts';
