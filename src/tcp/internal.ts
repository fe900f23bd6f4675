// The names that other folders of this library use, and that are not part of the API.
export { checkTcpOptions } from './options.ts';
export { PlainFallback } from './plain-fallback.ts';
export type { Security } from './security.ts';
