// A dry run: pulls one batch, and plans it without writing anything.
import { CoxswainError } from '../../errors.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import type { VersionBatch } from '../protocol/index.ts';
import type { Reception } from '../receiver/version-planner.ts';
import type { BatchApplier } from './batch-applier.ts';

/** The result of a dry run: what this site would do with a peer's next batch. */
export interface SyncPreview {
  readonly changes: readonly {
    readonly namespace: string;
    readonly key: string;
    /** The change is a deletion. */
    readonly deleted: boolean;
    /**
     * - `taken`: it would become the current version here.
     * - `known`: this site already has it, or a newer version.
     * - `resolved`, `open`: it conflicts with a local change.
     * - `refused`: it would become a dead letter.
     */
    readonly outcome: Reception['type'] | 'refused';
  }[];
  /** More changes follow these. */
  readonly isMore: boolean;
}

export async function previewOf(
  applier: BatchApplier,
  peer: PeerSession,
  batch: VersionBatch | undefined,
): Promise<SyncPreview> {
  if (batch === undefined) {
    const message = `${peer.site} and this site have not found a common checkpoint yet`;
    throw new CoxswainError('ERR_CONDITION', message, {
      outcome: 'not-applied',
      retryable: true,
    });
  }
  const planned = await applier.preview(peer, batch);
  const ofKeys = planned.filter(({ version }) => batch.next.namespaces.includes(version.namespace));
  const changes = ofKeys.map(({ outcome, version }) => {
    const { deleted, key, namespace } = version;
    return { namespace, key, deleted, outcome };
  });
  return { changes, isMore: batch.isMore };
}
