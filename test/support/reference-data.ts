// Finds test data from other projects, which is not part of this repository.
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/** A subdirectory of `REFERENCE_DATA`. Without that variable, prints why tests are skipped. */
export function referenceData(directory: string): URL | undefined {
  const root = process.env['REFERENCE_DATA'];
  if (root) return pathToFileURL(`${resolve(root, directory)}/`);
  console.warn(`The tests with ${directory} are skipped: REFERENCE_DATA is not set.`);
  return undefined;
}
