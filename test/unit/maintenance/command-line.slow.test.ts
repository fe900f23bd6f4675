// What an operator types, on folders that a real member has left.
import { execFile } from 'node:child_process';
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryNetwork, RaftNode } from 'coxswain';
import { LevelStorage } from 'coxswain/level';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runCommandLine } from '../../../src/cli/log/log-commands.ts';
import { bundle } from '../../support/bundle.ts';
import { Recorder } from '../../support/cluster/recorder.ts';

interface Said {
  readonly code: number;
  readonly out: string;
  readonly complaint: string;
}

let folder = '';
let member = '';

/** As `npx coxswain` would, in this process. */
async function coxswain(...args: readonly string[]): Promise<Said> {
  const said = { out: '', complaint: '' };
  const to = (name: keyof typeof said) => async (text: string) => {
    said[name] += text;
  };
  const code = await runCommandLine(args, to('out'), to('complaint'));
  return { code, ...said };
}

async function run(cluster: string, storage: LevelStorage, commands: string[]): Promise<string[]> {
  const only = { id: 'a', address: 'a' };
  const transport = new MemoryNetwork().transport('a');
  const timing = { heartbeatMs: 10, electionTimeoutMs: [20, 40] } as const;
  const own = { cluster, ...only, bootstrap: [only], stateMachine: new Recorder(), ...timing };
  const node = await RaftNode.open<string, number, void, readonly string[]>({
    ...own,
    storage,
    transport,
  });
  await node.waitFor('leader');
  for (const command of commands) await node.propose(command);
  await node.takeSnapshot();
  const all = await node.read();
  await node.close();
  return [...all];
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'coxswain-'));
  member = join(folder, 'member');
  await run('first', await LevelStorage.open(member), ['one', 'two', 'three']);
});

afterAll(() => rm(folder, { recursive: true }));

describe('npx coxswain log', () => {
  it('verifies, summarises and dumps a folder, for people and as JSON', async () => {
    const { code, out: sound } = await coxswain('log', 'verify', member);
    expect(code).toBe(0);
    expect(sound).toMatch(/^no damage found in 5 entries and a snapshot of \d+ bytes\n$/);
    const verified = await coxswain('log', 'verify', member, '--json');
    expect(JSON.parse(verified.out)).toMatchObject({ findings: [], entries: 5 });
    expect((await coxswain('log', 'stat', member)).out).toMatch(
      /^member +a of cluster [0-9a-f]+\n/,
    );
    const { out } = await coxswain('log', 'stat', member, '--json');
    expect(JSON.parse(out)).toMatchObject({
      owner: { id: 'a' },
      entries: { command: { count: 3 } },
    });
    const dumped = await coxswain('log', 'dump', member, '--from', '3', '--limit', '2');
    expect(dumped.out).toMatch(/^3@\d+ \S+Z command 4 bytes 'one'\n4@\d+ \S+Z command .* 'two'\n$/);
    const lines = await coxswain('log', 'dump', member, '--json');
    const bodies = lines.out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).body);
    expect(bodies.slice(2)).toEqual(['one', 'two', 'three']);
  });

  it('finds a changed bit in a table of LevelDB, and names the file', async () => {
    const [copy, place] = [join(folder, 'changed'), join(folder, 'changed', 'log')];
    await cp(member, copy, { recursive: true });
    // LevelDB makes a table of what was written last when it is opened.
    await (await LevelStorage.open(copy)).close();
    expect(await coxswain('log', 'verify', copy)).toMatchObject({ code: 0 });
    const table = join(place, (await readdir(place)).find((name) => name.endsWith('.ldb')) ?? '');
    const bytes = await readFile(table);
    await writeFile(table, bytes.fill((bytes[9] ?? 0) ^ 1, 9, 10));
    const { code, out } = await coxswain('log', 'verify', copy);
    expect(code).toBe(1);
    expect(out).toContain(`damaged: ${table} is damaged behind byte `);
  });

  it('makes a backup, and from that the first member of a new cluster', async () => {
    const [copy, made] = [join(folder, 'copy'), join(folder, 'made')];
    expect(await coxswain('log', 'backup', member, '--to', copy)).toMatchObject({ code: 0 });
    const begin = ['--cluster', 'second', '--id', 'a', '--address', 'a'];
    const { code, out } = await coxswain('log', 'recover', copy, '--to', made, ...begin);
    expect(code).toBe(0);
    expect(out).toContain("{ cluster: 'second', id: 'a', address: 'a', bootstrap: ");
    expect(out).toMatch(/Everything after entry 5@\d+, written 20\S+, is lost/);
    const all = await run('second', await LevelStorage.open(made), ['four']);
    expect(all).toEqual(['one', 'two', 'three', 'four']);
    const again = await coxswain('log', 'backup', member, '--to', copy);
    expect(again).toMatchObject({ code: 2, complaint: expect.stringContaining('is not empty') });
  });

  it.each([
    { args: ['log', 'verify'], about: 'DIR is missing' },
    { args: ['log', 'mend', 'x'], about: "there is no command 'log mend'" },
    { args: ['log', 'stat', 'x', '--from', '3'], about: '--from' },
    { args: ['log', 'backup', 'MEMBER'], about: '--to is missing' },
    {
      args: ['log', 'dump', 'MEMBER', '--limit', 'few'],
      about: "--limit takes a number, not 'few'",
    },
    { args: [], about: 'the command is missing' },
    { args: ['verify', 'x'], about: "use 'log verify'" },
    { args: ['log', 'restore', 'x'], about: "use 'log recover'" },
    {
      args: ['log', 'backup', 'x', 'copy'],
      about: "'copy' is one argument too many; expected: DIR, and --to NEW",
    },
    { args: ['log', 'verify', 'dta/a'], about: 'does not exist' },
    { args: ['log', 'verify', '/dev/null'], about: 'is no regular file' },
    { args: ['log', 'x\u001b[2J\n'], about: String.raw`x\u001b[2J` },
    {
      args: ['log', 'verify', 'package.json'],
      about: "neither a member's data directory nor a backup",
    },
  ])('refuses $args', async ({ about, args }) => {
    const said = await coxswain(...args.map((arg) => (arg === 'MEMBER' ? member : arg)));
    expect(said).toMatchObject({ code: 2, out: '', complaint: expect.stringContaining(about) });
  });

  it('refuses a folder without a member, and creates nothing', async () => {
    const stranger = await mkdtemp(join(folder, 'stranger-'));
    await writeFile(join(stranger, 'notes.txt'), '');
    for (const path of [stranger, join(folder, 'none')]) {
      const said = await coxswain('log', 'verify', path);
      expect(said).toMatchObject({
        code: 2,
        complaint: expect.stringContaining('contains no member'),
      });
    }
    expect(await readdir(stranger)).toEqual(['notes.txt']);
    expect(await readdir(folder)).not.toContain('none');
  });

  it('names the folder of the member when it is given the one above or below', async () => {
    for (const path of [folder, join(member, 'snapshots')]) {
      expect((await coxswain('log', 'stat', path)).complaint).toContain(` ${member}`);
    }
  });

  it('prints its version', async () => {
    const { version } = JSON.parse(await readFile('package.json', 'utf8'));
    expect(await coxswain('--version')).toEqual({ code: 0, out: `${version}\n`, complaint: '' });
  });

  it('prints no control character of an id, and its JSON still holds the id', async () => {
    const [id, to] = ['a\ncommitted 9\u001b[2J\u009b\u2028', join(folder, 'odd')];
    const begin = ['--to', to, '--cluster', id, '--id', id, '--address', id];
    const all = [await coxswain('log', 'recover', member, ...begin)];
    for (const command of ['stat', 'dump']) all.push(await coxswain('log', command, to));
    const asJson = await coxswain('log', 'stat', to, '--json');
    for (const { code, out } of [...all, asJson]) {
      expect(code).toBe(0);
      expect(out).not.toMatch(/^committed 9|[^\n -~]/m);
    }
    expect(JSON.parse(asJson.out).owner.id).toBe(id);
  });

  it('refuses the folder of a running member', async () => {
    const storage = await LevelStorage.open(member);
    for (const command of ['verify', 'stat', 'dump']) {
      const said = await coxswain('log', command, member);
      expect(said).toMatchObject({
        code: 2,
        complaint: expect.stringMatching(/^ERR_STORE_LOCKED/),
      });
    }
    await storage.close();
  });
});

const cli = join(await bundle(['src/cli/main.ts']), 'src/cli/main.mjs');

describe('the process', () => {
  function spawn(...args: readonly string[]): Promise<Said> {
    return new Promise((resolve) => {
      execFile('node', [cli, ...args], (error, out, complaint) => {
        resolve({ code: error === null ? 0 : Number(error.code), out, complaint });
      });
    });
  }

  it('exits with 0 if all is well, 1 for damage and 2 for a failed command', async () => {
    const damaged = join(folder, 'damaged');
    await cp(member, damaged, { recursive: true });
    const vote = join(damaged, 'vote');
    await writeFile(vote, new Uint8Array((await readFile(vote)).length));
    const [help, found, usage] = await Promise.all([
      spawn('log', '--help'),
      spawn('log', 'verify', damaged),
      spawn('log'),
    ]);
    expect(help).toMatchObject({ code: 0, complaint: '' });
    expect(found).toMatchObject({ code: 1, complaint: '' });
    expect(found.out).toMatch(/^damaged: .*vote file.*\nwhat to do: /);
    expect(usage).toMatchObject({ code: 2, out: '', complaint: expect.stringContaining(help.out) });
  });
});
