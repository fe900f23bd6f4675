export { Contact } from './contact.ts';
export { Lane } from './lane.ts';
export { checkAddresses, Line, type LineRequest } from './line.ts';
export { MAX_LONG_POLL_MS } from './long-poll.ts';
