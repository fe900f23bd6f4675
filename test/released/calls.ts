// What a client did when `calls-0.2.json` was recorded: one call of each kind, and a refusal.
import { connect } from 'coxswain/client';
import { KvClient } from 'coxswain/kv';

export const token = 'shop-0123456789abcdef';
export const tokens = [{ name: 'shop', token, may: 'write', namespaces: ['flags'] }];

export async function converse(urls) {
  const client = await connect({ urls, token });
  const keys = new KvClient({ proposer: client, machine: client.feed, namespace: 'flags' });
  const written = await keys.set('bêta', { on: true }, { reason: 'launch' });
  const { content, createdBy } = await keys.get('bêta');
  const watch = keys.watch({ prefix: '' }, { after: 0 });
  const changed = (await watch.next()).value.versions.map(({ key }) => key);
  await watch.return();
  const { code, outcome } = await client.read({ type: 'lock', lock: 'x' }).catch((error) => error);
  await client.close();
  return { version: written.version, content, createdBy, changed, code, outcome };
}
