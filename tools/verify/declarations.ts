// npm run verify -- declarations: a library can spread each exported type, and export the result.
import { findUnnameableTypes } from './unnameable-types.ts';

/** Classes with private fields, and their views, cannot be spread. Add none. */
const EXCEPTIONS = ['KvMachine', 'RaftNode', 'ServedNode', 'VersionPlanner', 'VersionReceiver'];

const found = findUnnameableTypes(process.cwd()).filter(({ type }) => !EXCEPTIONS.includes(type));
for (const { message, specifier, type } of found) console.error(`${specifier} ${type}: ${message}`);
if (found.length > 0) {
  console.error('Export each of those names from an entry point. Also see link-declarations.js.');
  process.exitCode = 1;
}
