// One site of `npm run upgrade:sites`, from either build. It answers its parent, and closes at
// SIGTERM.
import { answerParent, fail } from '../processes/answer-parent.ts';
import { importFrom } from '../upgrade/builds.ts';
import type { SiteRequest, SiteSettings, SiteState } from './site-messages.ts';

const NAMESPACE = 'shop';

const settings: SiteSettings = JSON.parse(process.argv[2] ?? '');
const { build, data, http, members, peers, secret, site } = settings;
const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(build, 'cluster');
const { ConflictStore } = await importFrom<typeof import('coxswain/sync')>(build, 'sync');
const replication = { site, peers, peerSecret: secret, replicate: NAMESPACE };
const cluster = await openCluster({
  data,
  http,
  members,
  token: `${secret}-users`,
  ...replication,
});
cluster.closed.catch(fail);
const keys = cluster.keys<object | string>(NAMESPACE);

/** A version from another site may arrive between the read and the write. */
async function addField(name: string): Promise<void> {
  for (;;) {
    const { content, revision = 0 } = (await keys.get('object')) ?? {};
    try {
      await keys.set('object', { ...Object(content), [name]: 1 }, { ifRevision: revision });
      return;
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'ERR_CONDITION') throw error;
    }
  }
}

async function readState(): Promise<SiteState> {
  const versions: string[] = [];
  let written = 0;
  for await (const { checksum, key, stamp, version } of keys.list()) {
    written += version;
    versions.push(`${key} ${checksum} ${stamp.hlc}`);
  }
  const conflicts = new ConflictStore({ proposer: cluster.proposer, namespace: NAMESPACE });
  const recorded = new Set<string>();
  for await (const { conflict } of conflicts.list()) {
    for (const { content } of [conflict.source, conflict.target]) {
      if (typeof content === 'object') for (const name in content) recorded.add(name);
    }
  }
  const fields = Object.keys((await keys.get('object'))?.content ?? {});
  return { versions, written, fields, recorded: [...recorded] };
}

async function answer(request: SiteRequest): Promise<unknown> {
  await cluster.ready();
  if (request.type === 'state') return readState();
  if (request.type === 'epoch') return void (await cluster.sync?.beginEpoch());
  if (request.type === 'wait') return void (await cluster.sync?.waitForAll());
  if (request.type === 'write') {
    for (const key of request.keys) await keys.set(key, key);
    return undefined;
  }
  for (const name of request.fields) await Promise.all([addField(name), keys.set('text', name)]);
  return undefined;
}

answerParent(answer, () => cluster.close());
