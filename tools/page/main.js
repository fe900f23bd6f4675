// Part of the build: writes the page of the inspector into dist.
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { bundlePage } from './bundle.js';

const TO = 'dist/inspector/page/';

const files = await bundlePage();
mkdirSync(TO, { recursive: true });
for (const [name, text] of files) {
  // One test may serve the page while another test builds it.
  const partial = `${TO}${name}.${process.pid}`;
  writeFileSync(partial, text);
  renameSync(partial, TO + name);
}
