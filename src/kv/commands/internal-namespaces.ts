// The namespaces in which coxswain keeps its own records.

/** No token and no page reads or writes them. */
export const INTERNAL_NAMESPACES: readonly string[] = ['.sync', '.tables', '.cluster', '.leases'];

/** Their earlier versions may have an application's data, such as the error of a job. */
export const PURGED_NAMESPACES: readonly string[] = ['.jobs', '.cluster', '.sync', '.tables'];
