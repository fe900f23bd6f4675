// Searches the bytes of all files under a directory.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The paths of the files that contain the text. A running member may delete a file meanwhile. */
export function filesWith(text: string, folder: string): string[] {
  const has = (path: string) => {
    try {
      const bytes = readFileSync(path);
      return bytes.includes(text) || bytes.includes(text, 0, 'utf16le');
    } catch (error) {
      if (error.code !== 'ENOENT') throw error;
      return false;
    }
  };
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => join(parentPath, name))
    .filter(has);
}
