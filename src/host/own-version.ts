// Reads the package's version in a checkout.
//
// The build replaces this module with the version itself (`tools/prepare/build-code.js`), because
// bundlers do not carry package.json along, and Jest cannot load `import.meta`.
import { createRequire } from 'node:module';

export function ownVersion(): string {
  return (createRequire(import.meta.url)('../../package.json') as { version: string }).version;
}
