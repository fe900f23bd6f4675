// The page has a sentence for every reason why a member is not healthy.
import type { CoxswainError, HealthReason, RaftNode } from 'coxswain';
import type { InspectedNode, InspectorOptions } from 'coxswain/inspector';
import type { AlertManager, SyncMonitor } from 'coxswain/monitor';
import type { ConflictStore } from 'coxswain/sync';
import type { REASONS } from '../../src/inspector/page/cluster/reasons.ts';

type Named = Exclude<HealthReason, CoxswainError['code']>;
type Equal<A, B> = [A, B] extends [B, A] ? true : false;

export const hasEveryReason: Equal<keyof typeof REASONS, Named> = true;

declare const node: RaftNode<string, number, { readonly key: string }, boolean>;
export const inspected: InspectedNode = node;

declare const shown: {
  readonly sync: SyncMonitor;
  readonly conflicts: ConflictStore<{ readonly price: number }>;
  readonly alerts: AlertManager;
};
export const options: InspectorOptions = { nodes: [node], ...shown };
export const several: InspectorOptions = { ...options, conflicts: [shown.conflicts] };
