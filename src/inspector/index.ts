/**
 * The inspector is a live status page for a cluster: its leader, members, logs and events and,
 * optionally, keys, locks, replication, conflicts and alerts. Mount it in any Node.js HTTP server.
 * By default, only browsers on the same machine may see it.
 *
 * **Rank:** building blocks.
 *
 * ```ts
 * import { createServer } from 'node:http';
 * import { createInspector, type InspectedNode } from 'coxswain/inspector';
 *
 * export function serveInspector(node: InspectedNode, token: string): void {
 *   const inspector = createInspector({ nodes: [node], access: { token } });
 *   createServer(inspector).listen(8080, '127.0.0.1');
 * }
 * ```
 *
 * @module coxswain/inspector
 */
export { createInspector, type Inspector } from './create-inspector.ts';
export type {
  Authorize,
  InspectedAlerts,
  InspectedConflicts,
  InspectedHub,
  InspectedNode,
  InspectedSync,
  InspectorAction,
  InspectorOptions,
} from './options.ts';
