// Keeps a member from voting twice in a term, even if its log is lost.
import type { HardState } from '../../contracts/index.ts';

type Vote = Pick<HardState, 'term' | 'votedFor'>;

interface VoteFile {
  /** This process has written the file. What an earlier one wrote may not be durable. */
  readonly isConfirmed: boolean;
  readonly record: { readonly vote: Vote };
  write(change: { readonly vote: Vote }): Promise<void>;
}

/**
 * Stores term and vote in the vote file, if they are new. Call this before they are written to the
 * log: then a log that is ahead of the vote file is always a sign of damage.
 */
export async function recordVote(file: VoteFile, { term, votedFor }: HardState): Promise<void> {
  if (!hasVote(file, { term, votedFor })) await file.write({ vote: { term, votedFor } });
}

/** True if `recordVote` has nothing to do. */
export function hasVote(file: VoteFile, { term, votedFor }: Vote): boolean {
  const { vote } = file.record;
  return file.isConfirmed && vote.term === term && vote.votedFor === votedFor;
}
