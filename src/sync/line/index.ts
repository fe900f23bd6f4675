export { FailureDetector } from './contact.ts';
export { RequestTuning } from './lane.ts';
export { checkAddresses, SiteConnection, type SiteRequest } from './line.ts';
export { MAX_LONG_POLL_MS } from './long-poll.ts';
