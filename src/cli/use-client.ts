// Connects a client for one piece of work, and closes it afterwards.
import { type ClusterClient, type ConnectOptions, connect } from '../client/index.ts';
import { CoxswainError } from '../errors.ts';

export async function useClient<T>(
  options: ConnectOptions,
  work: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  // Closing a client never rejects, so no SuppressedError can hide the code of the work's error.
  await using client = await connect(options).catch((error: unknown) => {
    if (!(error instanceof CoxswainError)) throw error;
    const why = error.cause instanceof CoxswainError ? error.cause : error;
    throw new CoxswainError(why.code, why.message, { outcome: 'not-applied', cause: error });
  });
  return await work(client);
}
