// npm run upgrade:sites: runs sites of different builds as real processes, while all of them edit
// one object. The sites must converge and then stop writing: at each stage of a rolling upgrade,
// and in every pairing of the builds. A field that a new site has added may be missing only if a
// new site has it in a conflict record, and only while an old site is left.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { buildMember } from '../chaos/build-member.ts';
import { runCommand } from '../sim/command.ts';
import { buildCommit, describeBuild, LAST_RELEASE, REPOSITORY } from '../upgrade/builds.ts';
import { SiteGroup, type Workplace } from './site-group.ts';

interface NamedBuild {
  readonly name: string;
  readonly folder: string;
}

const USAGE = `npm run upgrade:sites -- [COMMIT …] [--built FOLDER …]

Takes three sites that edit one object from each earlier build to this one, one site at a time.
Then it runs two sites for every pairing of different builds, and for this build with itself.
Last, it restores a site from a disk image on each side of the upgrade from the last build given.
Without arguments, the earlier build is the last release, ${LAST_RELEASE}.

  COMMIT          an earlier commit, of 0.7.0 or later, which is built in a temporary folder
  --built FOLDER  a checkout that is built already, in place of a commit; it is only read`;

const NEW: NamedBuild = { name: 'this build', folder: REPOSITORY };
const SITES = ['ap', 'eu', 'us'];
const FIELDS_PER_SITE = 40;
/** With these names and epochs, the writers of the object do not fit into one label. */
const LONG_NAMES = ['a', 'b'].map((letter) => letter.repeat(60));
const EPOCHS = 4;

function fieldsOf(prefix: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}.${at}`);
}

/** The first `upgraded` sites run the new build. Returns the findings. */
async function runStage(sites: SiteGroup, old: NamedBuild, upgraded: number): Promise<string[]> {
  const added = SITES.map((site) => fieldsOf(`${site} ${upgraded}`, FIELDS_PER_SITE));
  // A site that has just been started must be connected, or its edits would not overlap.
  await sites.converge();
  await sites.ask((at) => ({ type: 'edit', fields: added[at] ?? [] }));
  const stage = `from ${old.name}, ${upgraded} of ${SITES.length} sites new`;
  if (!(await sites.comesToRest())) return [`${stage}: the sites keep writing`];
  const states = await sites.converge();
  if (states === undefined) return [`${stage}: the sites do not converge`];
  const kept = new Set(states[0]?.fields);
  const count = added.flat().filter((name) => kept.has(name)).length;
  console.log(`${stage}: they converge, with ${count} of ${added.flat().length} new fields`);
  const readers = upgraded < SITES.length ? states.slice(0, upgraded) : [];
  const readable = new Set([...kept, ...readers.flatMap(({ recorded }) => recorded)]);
  const lost = added.slice(0, upgraded).flatMap((names) => names.filter((n) => !readable.has(n)));
  return lost.map((name) => `${stage}: the field '${name}' is lost`);
}

async function upgradeSites(workplace: Workplace, old: NamedBuild): Promise<readonly string[]> {
  const builds = SITES.map(() => old.folder);
  const sites = await SiteGroup.open(workplace, SITES, builds);
  try {
    const findings = await runStage(sites, old, 0);
    for (const at of SITES.keys()) {
      await sites.restart(at, NEW.folder);
      findings.push(...(await runStage(sites, old, at + 1)));
    }
    return findings;
  } finally {
    await sites.close();
  }
}

async function runPair(workplace: Workplace, pair: readonly NamedBuild[]): Promise<string[]> {
  const name = pair.map((build) => build.name).join(' with ');
  const builds = pair.map(({ folder }) => folder);
  const sites = await SiteGroup.open(workplace, LONG_NAMES, builds);
  try {
    for (let epoch = 0; epoch < EPOCHS; epoch++) {
      await sites.converge();
      await sites.ask(() => ({ type: 'epoch' }));
      await sites.ask((at) => ({ type: 'edit', fields: fieldsOf(`${at} ${epoch}`, 10) }));
    }
    if (!(await sites.comesToRest())) return [`${name}: the sites keep writing`];
    if ((await sites.converge()) === undefined) return [`${name}: the sites do not converge`];
    console.log(`${name}: they converge, and come to rest`);
    return [];
  } finally {
    await sites.close();
  }
}

/** The builds that write an image, that start from the image, and that the other site runs. */
type RestoreBuilds = readonly [image: NamedBuild, restored: NamedBuild, peer: NamedBuild];

/** A site is restored without an announcement, and writes while its peer is down. */
async function runRestore(
  workplace: Workplace,
  [image, restored, peer]: RestoreBuilds,
): Promise<string[]> {
  const name = `${restored.name} on an image of ${image.name}, beside ${peer.name}`;
  const sites = await SiteGroup.open(workplace, SITES.slice(0, 2), [image.folder, peer.folder]);
  const written: string[] = [];
  const write = async (prefix: string, count: number) => {
    written.push(...fieldsOf(prefix, count));
    await sites.askOne(0, { type: 'write', keys: fieldsOf(prefix, count) });
    await sites.askOne(0, { type: 'edit', fields: fieldsOf(prefix, count) });
  };
  try {
    await write('shared', 5);
    await sites.converge();
    await sites.stop(0);
    const restore = sites.takeImage(0);
    sites.start(0, image.folder);
    await write('lost', 10);
    await sites.converge();
    await Promise.all([sites.stop(0), sites.stop(1)]);
    restore();
    sites.start(0, restored.folder);
    await write('new', 20);
    sites.start(1, peer.folder);
    const [state] = (await sites.converge()) ?? [];
    if (state === undefined) return [`${name}: the sites do not converge`];
    if (!(await sites.comesToRest())) return [`${name}: the sites keep writing`];
    const keys = new Set(state.versions.map((line) => line.split(' ')[0]));
    const lost = written.filter((each) => !keys.has(each) || !state.fields.includes(each));
    console.log(`${name}: they converge, and lack ${lost.length} of ${written.length} writes`);
    return lost.map((each) => `${name}: the key or the field '${each}' is lost`);
  } finally {
    await sites.close();
  }
}

async function runAll(folder: string, olds: readonly NamedBuild[]): Promise<readonly string[]> {
  const workplace = {
    folder,
    program: await buildMember(folder, '../upgrade-sites/site-worker.ts'),
  };
  const builds = [...olds, NEW];
  const pairs = builds.flatMap((one, at) => builds.slice(at + 1).map((other) => [one, other]));
  const last = olds.at(-1) ?? NEW;
  const restores: readonly RestoreBuilds[] = [
    [last, last, NEW],
    [NEW, NEW, last],
    [last, NEW, NEW],
    [NEW, NEW, NEW],
  ];
  const runs = [
    ...olds.map((old) => () => upgradeSites(workplace, old)),
    ...[...pairs, [NEW, NEW]].map((pair) => () => runPair(workplace, pair)),
    ...restores.map((each) => () => runRestore(workplace, each)),
  ];
  const findings: string[] = [];
  for (const run of runs) findings.push(...(await run().catch((error: Error) => [error.message])));
  return findings;
}

await runCommand(USAGE, async () => {
  const options = { built: { type: 'string', multiple: true } } as const;
  const { positionals, values } = parseArgs({ allowPositionals: true, options });
  const { built = [] } = values;
  if (positionals.length + built.length === 0) positionals.push(LAST_RELEASE);
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-upgrade-sites-'));
  const olds: NamedBuild[] = [];
  for (const [at, name] of [...positionals, ...built].entries()) {
    const isCommit = at < positionals.length;
    const checkout = isCommit ? join(folder, `old-${at}`) : name;
    if (isCommit) buildCommit(name, checkout);
    olds.push({ name, folder: (await describeBuild('old', checkout)).folder });
  }
  const findings = await runAll(folder, olds);
  for (const finding of findings) console.log(finding);
  console.log(`Findings: ${findings.length}`);
  if (findings.length > 0) console.log(`Logs and data: ${folder}`);
  else rmSync(folder, { recursive: true, force: true });
  return findings.length === 0 ? 0 : 1;
});
