// npm run upgrade:sites: upgrades three sites one at a time, as real processes, while all three
// edit one object. At each stage the sites must converge. A field that a new site has added may be
// missing only if a new site has it in a conflict record, and only while an old site is left.
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { buildMember } from '../chaos/build-member.ts';
import { ServiceProcess } from '../processes/service-process.ts';
import { runCommand, UsageError } from '../sim/command.ts';
import { buildCommit, describeBuild, REPOSITORY } from '../upgrade/builds.ts';
import type { SiteRequest, SiteSettings, SiteState } from './site-messages.ts';

type SiteProcess = ServiceProcess<SiteSettings, SiteRequest>;

const USAGE = `npm run upgrade:sites -- COMMIT | --built FOLDER

Takes three sites that edit one object from an earlier build to this one, one site at a time.

  COMMIT          the earlier commit, which has openCluster and is built in a temporary folder
  --built FOLDER  a checkout that is built already, in place of COMMIT; it is only read`;

const SITES = ['ap', 'eu', 'us'];
const FIELDS_PER_SITE = 40;
const MAX_WAITS = 30;

/** Returns the states once they are equal, and undefined if that does not happen. */
async function converge(sites: readonly SiteProcess[]): Promise<SiteState[] | undefined> {
  for (let waits = 0; waits < MAX_WAITS; waits++) {
    for (const site of sites) await site.ask({ type: 'wait' });
    const states = await Promise.all(sites.map((site) => site.ask<SiteState>({ type: 'state' })));
    if (new Set(states.map(({ versions }) => versions.join())).size === 1) return states;
  }
  return undefined;
}

/** The first `upgraded` sites run the new build. Returns the findings. */
async function runStage(sites: readonly SiteProcess[], upgraded: number): Promise<string[]> {
  const added = SITES.map((site) => {
    return Array.from({ length: FIELDS_PER_SITE }, (_, at) => `${site} ${upgraded}.${at}`);
  });
  // A site that has just been started must be connected, or its edits would not overlap.
  await converge(sites);
  await Promise.all(sites.map((site, at) => site.ask({ type: 'edit', fields: added[at] ?? [] })));
  const stage = `${upgraded} of ${SITES.length} sites new`;
  const states = await converge(sites);
  if (states === undefined) return [`${stage}: the sites do not converge`];
  const kept = new Set(states[0]?.fields);
  const count = added.flat().filter((name) => kept.has(name)).length;
  console.log(`${stage}: they converge, with ${count} of ${added.flat().length} new fields`);
  const readers = upgraded < SITES.length ? states.slice(0, upgraded) : [];
  const readable = new Set([...kept, ...readers.flatMap(({ recorded }) => recorded)]);
  const lost = added.slice(0, upgraded).flatMap((names) => names.filter((n) => !readable.has(n)));
  return lost.map((name) => `${stage}: the field '${name}' is lost`);
}

async function upgradeSites(folder: string, old: string): Promise<readonly string[]> {
  const program = await buildMember(folder, '../upgrade-sites/site-worker.ts');
  const addresses = await findAddresses(2 * SITES.length);
  const secret = randomBytes(24).toString('hex');
  const start = (at: number, build: string): SiteProcess => {
    const [site = '', http = ''] = [SITES[at], addresses[at]];
    const all = SITES.map((name, index) => `${name}=http://${addresses[index]}`);
    const peers = all.filter((_, index) => index !== at).join();
    const data = join(folder, site);
    const members = `a=${addresses[SITES.length + at]}`;
    const settings = { build, site, data, http, members, peers, secret };
    return new ServiceProcess(program, { name: site, journals: folder, ...settings });
  };
  const sites = SITES.map((_, at) => start(at, old));
  try {
    const findings = await runStage(sites, 0);
    for (const [at, site] of sites.entries()) {
      await site.stop();
      sites[at] = start(at, REPOSITORY);
      findings.push(...(await runStage(sites, at + 1)));
    }
    return findings;
  } finally {
    await Promise.allSettled(sites.map((site) => site.stop()));
  }
}

await runCommand(USAGE, async () => {
  const options = { built: { type: 'string' } } as const;
  const { positionals, values } = parseArgs({ allowPositionals: true, options });
  if (positionals.length !== (values.built === undefined ? 1 : 0)) {
    throw new UsageError('give either one commit or --built');
  }
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-upgrade-sites-'));
  const built = values.built ?? join(folder, 'old');
  if (positionals[0] !== undefined) buildCommit(positionals[0], built);
  const old = await describeBuild('old', built);
  const findings = await upgradeSites(folder, old.folder).catch((error: Error) => [error.message]);
  for (const finding of findings) console.log(finding);
  console.log(`Findings: ${findings.length}`);
  if (findings.length > 0) console.log(`Logs and data: ${folder}`);
  else rmSync(folder, { recursive: true, force: true });
  return findings.length === 0 ? 0 : 1;
});
