export { FailureDetector } from './failure-detector.ts';
export { MAX_LONG_POLL_MS } from './long-poll.ts';
export { RequestTuning } from './request-tuning.ts';
export {
  checkAddresses,
  SiteConnection,
  type SiteRequest,
  saysUnknownSecret,
} from './site-connection.ts';
