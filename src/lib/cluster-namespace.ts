// The namespace in which a cluster keeps its own records: members, jobs, and its lineage.

export const CLUSTER_NAMESPACE = '.cluster';

/** A restored cluster writes this key after skipping its lost revisions, and before it serves. */
export const LINEAGE_KEY = 'lineage';
