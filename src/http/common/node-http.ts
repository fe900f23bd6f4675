// The values from node:http. Import only its types: an `import` reads every export, and the
// getter for `WebSocket` then loads undici and node:http2, which is a tenth of a start.
import type * as NodeHttp from 'node:http';

export const nodeHttp: typeof NodeHttp = process.getBuiltinModule('node:http');
