// Opens the HTTP port of a process, and checks a member's other port before its folder is touched.
import nodeCluster from 'node:cluster';
import { once } from 'node:events';
import type { Server } from 'node:http';
import { diskError, diskSystem, makeFolder } from '../../disk/index.ts';
import { CoxswainError } from '../../errors.ts';
import { formatAddress, silentLogger } from '../../host/index.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import { TcpTransport } from '../../tcp/index.ts';
import type { Security } from '../../tcp/internal.ts';
import type { Endpoints } from '../endpoints.ts';
import { identityWithoutStore } from '../membership/discovery.ts';
import type { ClusterSettings } from '../options/settings.ts';
import { limitConnections } from './connection-limit.ts';
import { HttpServer } from './http-server.ts';
import { HttpsServer } from './https-server.ts';

/**
 * Longer than the 60 s for which many load balancers keep an idle connection. If the server closed
 * it first, a request that is sent at that moment would fail with 502.
 */
export const KEEP_ALIVE_MS = 75_000;

/** The advice for a folder or a port that another process of the same application has. */
export const SEVERAL_PROCESSES: string =
  'For several processes on one host, as under node:cluster, pm2 or a reload, give all of ' +
  'them the same data directory and the option shared: true (COXSWAIN_SHARED=true)';

/** Rejects with ERR_TRANSPORT. */
export async function listenForHttp(
  { clock, http, https, logger }: Pick<ClusterSettings, 'clock' | 'http' | 'https' | 'logger'>,
  endpoints: Pick<Endpoints, 'handler' | 'upgrade'>,
): Promise<Server | undefined> {
  if (http === undefined) return undefined;
  const server: Server = https
    ? new HttpsServer(https, endpoints.handler, { clock, logger })
    : new HttpServer(endpoints.handler);
  server.keepAliveTimeout = KEEP_ALIVE_MS;
  limitConnections(server, { clock, logger });
  server.on('upgrade', (request, _socket, head) => endpoints.upgrade(request, head));
  try {
    // Without `exclusive`, other clusters under one primary of node:cluster could share the port.
    await once(server.listen({ ...http, exclusive: true }), 'listening');
  } catch (cause) {
    const text = `could not listen at ${formatAddress(http)}: ${reasonOf(cause)}`;
    throw portError(`${text}. Stop the process that has this port, or change http`, cause);
  }
  return server.on('error', (err) => logger.error({ err }, 'the HTTP server failed'));
}

export async function closeServer(server: Server | undefined): Promise<void> {
  if (server === undefined) return;
  await new Promise((resolve) => server.close(resolve).closeAllConnections());
}

/**
 * A node sets up its store before it listens. If the port were taken, a cluster would have been
 * bootstrapped by a start that failed. Rejects with ERR_INVALID_OPTION, ERR_TRANSPORT, or an error
 * of the folder.
 *
 * Workers of node:cluster try the port while they hold the folder's lock. Programs rely on
 * ERR_STORE_LOCKED there, and the probe of one worker must not take the port from the winner.
 */
export async function checkMemberPort(
  settings: ClusterSettings,
  folder: string,
  security: Security | undefined,
): Promise<void> {
  if (!nodeCluster.isWorker || settings.isShared) return probePort(settings, security);
  await makeFolder(folder).catch((cause: unknown) => {
    throw diskError(`create ${folder}`, cause);
  });
  const lock = await diskSystem.lockFolder?.(folder);
  try {
    await probePort(settings, security);
  } finally {
    await lock?.close();
  }
}

async function probePort(
  { listed, name, self, tcp }: ClusterSettings,
  security: Security | undefined,
): Promise<void> {
  const transport = new TcpTransport({ ...tcp, logger: silentLogger }, security);
  for (const { address } of listed) transport.checkAddress(address);
  try {
    await transport.open(identityWithoutStore(name, self), () => undefined);
  } catch (error) {
    if (!(error instanceof CoxswainError) || error.code !== 'ERR_TRANSPORT') throw error;
    const example = listed.length === 1 ? `, as in COXSWAIN_MEMBERS=${self.id}=127.0.0.1:PORT` : '';
    const change = `change the port of '${self.id}' in members${example}`;
    const advice = isTaken(error)
      ? `Stop the process that has this port, or ${change}. ${SEVERAL_PROCESSES}`
      : `Check that this host is '${self.id}'. If its address is translated, set listen`;
    throw portError(`${error.message}. ${advice}`, error.cause);
  } finally {
    await transport.close();
  }
}

/** The port that `error` reports as taken. Undefined for any other error. */
export function takenPort(error: CoxswainError): number | undefined {
  return isTaken(error) ? (error.cause as { readonly port?: number }).port : undefined;
}

function isTaken({ cause }: CoxswainError): boolean {
  return (cause as NodeJS.ErrnoException | undefined)?.code === 'EADDRINUSE';
}

function portError(message: string, cause: unknown): CoxswainError {
  return new CoxswainError('ERR_TRANSPORT', message, { cause, retryable: true });
}
