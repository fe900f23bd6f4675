// A sentence for each reason why a member is not healthy. The member is named before it.

export const REASONS = {
  'not-admitted': 'has not reached enough of the other initial members yet',
  'no-leader': 'knows no leader',
  'leader-silent': 'has not heard from its leader for too long',
  'quorum-silent': 'leads, but cannot reach a majority',
  'store-slow': 'waits for its disk: a write takes longer than an election timeout',
  'disk-low': 'has hardly any free disk space left, and refuses commands while it leads',
  'quota-reached': 'has reached its quota, and refuses writes while it leads',
  'machine-slow': 'is busy: its state machine takes longer than an election timeout for one batch',
  'machine-behind': 'falls behind: its state machine applies entries more slowly than they arrive',
  'machine-suspended': 'has suspended a state machine, and its log output says why',
  'machine-missing': 'lacks the code of a state machine, and only keeps its data',
  'machine-unsaved': 'has a state machine whose state cannot be saved, so its log grows',
  'messages-stuck': 'has a state machine with dead letters, or messages that nobody consumes',
  'machine-differs': 'has recently diverged from other members; the repair is automatic',
  closed: 'was closed',
} as const;

export function reasonText(reason: string): string {
  const texts: Readonly<Record<string, string>> = REASONS;
  // An error that has stopped the member is a reason, too.
  return Object.hasOwn(texts, reason) ? (texts[reason] ?? '') : `was stopped by ${reason}`;
}
