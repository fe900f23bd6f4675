// npm run verify -- declarations: a library can spread each exported type, and export the result.
import { findUnnameableTypes } from './unnameable-types.ts';

/** 0.6.0 and 0.7.0 did not allow that for these types either. Add none. */
const EXCEPTIONS = [
  'ClientWiring',
  'DisputedSide',
  'KvMachine',
  'MarkedObject',
  'MarksHistory',
  'MemberBackend',
  'MemberEndpoint',
  'MemberHost',
  'RaftNode',
  'ServedData',
  'ServedNode',
  'VersionPlanner',
  'VersionReceiver',
  'WorkerBackend',
];

const found = findUnnameableTypes(process.cwd()).filter(({ type }) => !EXCEPTIONS.includes(type));
for (const { message, specifier, type } of found) console.error(`${specifier} ${type}: ${message}`);
if (found.length > 0) {
  console.error('Export each of those names from an entry point. Also see link-declarations.js.');
  process.exitCode = 1;
}
