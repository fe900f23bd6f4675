// What other directories use, and the package does not export.
export type { MemberSample } from './messages.ts';
export { NodeSampler } from './node-sample.ts';
export type { MemberInspectorOptions } from './options.ts';
