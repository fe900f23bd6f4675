// The namespace in which a cluster keeps its own records: members, jobs, and its lineage.

export const CLUSTER_NAMESPACE = '.cluster';
