// The namespaces in which coxswain keeps its own records.

/** No token and no page reaches them. */
export const INTERNAL_NAMESPACES: readonly string[] = ['.sync', '.tables', '.cluster', '.leases'];
