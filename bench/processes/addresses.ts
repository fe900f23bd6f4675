// Finds loopback addresses on which nobody listens.
import { freePorts } from '../../tools/sim/free-ports.ts';

export const LOOPBACK = '127.0.0.1';

export async function findAddresses(count: number): Promise<readonly string[]> {
  return (await freePorts(count)).map((port) => `${LOOPBACK}:${port}`);
}
