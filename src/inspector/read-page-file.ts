// Reads a file of the page in a checkout, where `npm run tool -- page` has written it.
//
// The build replaces this module with the files themselves (`tools/prepare/build-code.js`), because
// bundlers do not carry files along, and Jest cannot load `import.meta`.
import { readFile } from 'node:fs/promises';

const FOLDER = '../../dist/inspector/page/';

/** Rejects if the file is missing. */
export function readPageFile(name: string): Promise<string> {
  return readFile(new URL(FOLDER + name, import.meta.url), 'utf8');
}
