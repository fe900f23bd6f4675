// Scopes that can be explored in seconds.

/** Two members, one election. */
export const small = { members: 2, maxTerm: 2, proposals: 1, crashes: 1, inFlight: 2 } as const;

/** Three members, one election, a crash. */
export const elections = { members: 3, maxTerm: 2, proposals: 0, crashes: 1, inFlight: 2 } as const;

/** Two members, two elections, and one of the two leaves. */
export const removals = {
  members: 2,
  maxTerm: 3,
  proposals: 0,
  crashes: 1,
  inFlight: 2,
  changes: [{ remove: ['a'] }, { remove: ['b'] }],
} as const;

/** A voter, and a learner with an empty log. */
export const promotion = {
  members: 2,
  learners: 1,
  maxTerm: 3,
  proposals: 0,
  crashes: 1,
  inFlight: 2,
  changes: [{ promote: ['b'] }],
} as const;

/** Two voters and a learner, which replaces one of them. */
export const replacement = {
  members: 3,
  learners: 1,
  maxTerm: 3,
  proposals: 0,
  crashes: 0,
  inFlight: 2,
  stepDowns: false,
  changes: [{ replace: [{ id: 'b', by: 'c' }] }],
} as const;

export const handover = {
  members: 2,
  maxTerm: 3,
  proposals: 0,
  crashes: 0,
  inFlight: 2,
  stepDowns: false,
  heartbeats: 1,
  transfers: 1,
} as const;

/** Two members, two elections, two reads. */
export const reads = {
  members: 2,
  maxTerm: 3,
  proposals: 0,
  crashes: 0,
  inFlight: 2,
  stepDowns: false,
  reads: 2,
} as const;
