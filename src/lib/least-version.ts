// A state machine of this library may have `leastVersion`: it replays the versions before that one,
// but takes no commands at those. See node/requests/version-floor.ts.

/** The first version at which this machine takes commands. */
export function leastVersionOf(machine: { readonly version?: number | undefined }): number {
  const { leastVersion = 1 } = machine as { readonly leastVersion?: number };
  return Math.min(leastVersion, machine.version ?? 1);
}
