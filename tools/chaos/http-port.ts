// The port on which a member serves its keys and locks over HTTP, and the bugs that can be planted
// between the handler and the node.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { HttpServer } from '../../src/cluster/member/http-server.ts';
import { createHandler, type ServedNode } from '../../src/http/index.ts';
import type { Logger, RaftNode } from '../../src/index.ts';
import type { KvAnswer, KvCommand, KvMachine, KvQuery, KvResult } from '../../src/kv/index.ts';
import { HTTP_PORT, NAMESPACE, type Setup, tokenOf } from './messages.ts';

export type KeysNode = RaftNode<KvCommand, KvResult, KvQuery, KvAnswer>;

/** Returns the port. */
export async function serveHttp(
  node: KeysNode,
  machine: KvMachine,
  setup: Setup,
  logger: Logger,
): Promise<number> {
  const { host, secret } = setup;
  plant(node, setup);
  const handler = createHandler({
    node: node as unknown as ServedNode,
    machine,
    logger,
    insecure: true,
    token: tokenOf('admin', secret),
    tokens: [{ name: 'app', token: tokenOf('app', secret), may: 'write', namespaces: [NAMESPACE] }],
  });
  // One member takes calls only by POST, as in a host's own server.
  const server =
    setup.id === 'a'
      ? createServer(handler)
      : new HttpServer(handler).on('upgrade', (request, _socket, head) =>
          handler.upgrade(request, head),
        );
  server.listen(host === undefined ? 0 : HTTP_PORT, host ?? '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

function plant(node: KeysNode, { canary }: Setup): void {
  const { relay } = node;
  const { propose } = relay;
  if (canary === 'no-session')
    relay.propose = (_name, command, wait) => node.propose(command, wait);
  if (canary !== 'split-lock') return;
  relay.propose = (name, command, wait) => {
    const own =
      command.type === 'acquire' ? { ...command, lock: command.lock + name.session } : command;
    return propose(name, own, wait);
  };
}
