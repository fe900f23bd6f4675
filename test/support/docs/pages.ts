// Reads a page of the documentation by its path in the repository.
import { readFile } from 'node:fs/promises';

const root = new URL('../../../', import.meta.url);

export function readPage(path: string): Promise<string> {
  return readFile(new URL(path, root), 'utf8');
}
