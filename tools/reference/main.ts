// npm run tool -- reference: writes docs/reference from the comments in the sources.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { writeReference } from './write.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
for (const [path, text] of writeReference(root)) {
  writeFileSync(join(root, path), text);
  console.log(path);
}
