import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KvClient, KvMachine } from 'coxswain/kv';
import { ServiceRegistry } from 'coxswain/services';
import { describe, expect, it, onTestFinished } from 'vitest';
import { COMMANDS } from '../../../src/cli/run.ts';
import { start } from '../../support/cli.ts';
import { connected, listen, served, until } from '../../support/http/served.ts';

function scratch() {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-cli-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function centre(options = {}) {
  const world = await served(options);
  const env = { COXSWAIN_URLS: world.urls.join() };
  const run = (line: string | string[], more = {}) =>
    start(typeof line === 'string' ? line.split(' ') : line, { env, ...more }).ended;
  const out = async (line: string | string[], more = {}) => {
    const said = await run(line, more);
    expect(said).toMatchObject({ code: 0, complaint: '' });
    return said.out;
  };
  return { ...world, env, run, out };
}

describe('the commands for keys', () => {
  it('write, read, list, roll back and delete a key', async () => {
    const { out, run } = await centre();
    expect(await out('set shop/eu/note open')).toMatch(/^shop\/eu\/note: version 1, revision/);
    await out('set shop/eu/note closed --reason storm');
    await out('set shop/us 1');
    expect(await out('get shop/eu/note')).toBe('closed\n');
    expect(await out('get shop/eu/note --at 1')).toBe('open\n');
    expect(await out('history shop/eu/note')).toMatch(
      /\n2 .* storm +"closed" +2\n1 .*"open" +1\n$/,
    );
    expect(JSON.parse(await out('history shop/eu/note --json --limit 1')).version).toBe(2);
    expect(JSON.parse(await out('history shop/eu/note --json --before 2')).version).toBe(1);
    await out('rollback shop/eu/note 1');
    expect(await out('list shop/eu/')).toMatch(/^KEY.*\neu\/note +3 +\d+ +"open"\n$/);
    expect((await run('set shop/eu/note x --if-revision 0')).code).toBe(1);
    await out('delete shop/eu/note');
    expect(await run('get shop/eu/note')).toMatchObject({ code: 1, out: '' });
    expect(JSON.parse(await out('list shop --json'))).toMatchObject({ key: 'us', value: 1 });
  });

  it('keep long numbers, bytes and strings that look like numbers', async () => {
    const { out, run } = await centre();
    for (const typed of ['1234e56', '1.10', '1795292668348461057']) {
      await out(`set a/id ${typed} --force`);
      expect(await out('get a/id')).toBe(`${typed}\n`);
    }
    await out(['set', 'a/o', '{"z": 1.0,\n\t"a": 2}', '--force']);
    expect(await out('get a/o')).toBe('{"z": 1.0,\n\t"a": 2}\n');
    expect(JSON.parse(await out('get a/o --json')).value).toEqual({ z: 1, a: 2 });
    expect(await out('get a/id --json')).toContain('"value":1795292668348461057}');
    await out('set a/v 1.10 --string');
    expect(JSON.parse(await out('get a/v --json')).value).toBe('1.10');
    const stdin = Buffer.from([0xff, 0, 10]);
    await out('set a/b - --type image/png', { stdin });
    expect((await run('get a/b')).bytes).toEqual(stdin);
    expect((await run('set a/b -', { stdin })).complaint).toContain('add --type');
    expect((await run('set a/c {"a":1')).complaint).toContain('begins like JSON');
  });

  it('stop reading a value that has no end', async () => {
    const endless = function* () {
      for (;;) yield Buffer.alloc(1024 * 1024);
    };
    const { complaint } = await start(['set', 'a/b', '-'], { stdin: endless() }).ended;
    expect(complaint).toMatch(/^ERR_COMMAND_TOO_LARGE: the value/);
  });

  it('keep trailing slashes, empty values and negative numbers through an export', async () => {
    const { out } = await centre();
    await out(['set', 'a/folder/', '']);
    await out('set a/folder -5');
    await out('import - --format json --into b', { stdin: Buffer.from(await out('export a')) });
    expect(JSON.parse(await out('export b'))).toEqual({ folder: -5, 'folder/': '' });
  });

  it('write nothing from a file that exceeds the quota', async () => {
    const stateMachine = () => KvMachine.create({ maxBytes: 300_000 });
    const { cluster, run } = await centre({ stateMachine });
    await until(() => expect(cluster.machine('a').versionInForce).toBeGreaterThan(7));
    const stdin = Buffer.from(Array.from({ length: 1500 }, (_, at) => `K${at}=1`).join('\n'));
    const { code, complaint } = await run('import - --format env --into a', { stdin });
    expect([code, complaint]).toEqual([2, expect.stringContaining("quota 'maxBytes'")]);
    expect((await run('export a')).out).toBe('{}\n');
  });

  it('escape control characters on a terminal', async () => {
    const { out } = await centre();
    await out(['set', 'a/\x1b[2J', 'x\x1b[2J']);
    expect(await out('list a')).not.toContain('\x1b');
    expect(await out('get a/\x1b[2J', { isInteractive: true })).not.toContain('\x1b');
  });

  it('escape control characters in JSON, which keeps its meaning', async () => {
    const { out } = await centre();
    const odd = 'x\u009b\u202e\u007f';
    const stdin = Buffer.from(JSON.stringify({ [odd]: odd }));
    const lines = [`set a/${odd} ${odd}`, `get a/${odd}`, `history a/${odd}`, 'list a'];
    for (const line of [...lines, 'import - --format json --into b']) {
      const printed = await out(`${line} --json`, { stdin });
      expect(printed).toMatch(/^[ -~]+\n$/);
      expect(JSON.stringify(JSON.parse(printed))).toContain(odd);
    }
  });

  it('list many keys in blocks, with one heading', async () => {
    const { out, run } = await centre();
    const stdin = Buffer.from(Array.from({ length: 1100 }, (_, at) => `K${at}=1`).join('\n'));
    await run('import - --format env --into a', { stdin });
    const lines = (await out('list a')).trimEnd().split('\n');
    expect([lines.length, new Set(lines.map((line) => line.search(/"|VALUE/))).size]).toEqual([
      1101, 1,
    ]);
  });

  it('watch the current keys and later changes, and end at an interrupt', async () => {
    const { env, out } = await centre();
    const { revision } = JSON.parse(await out('set a/x 1 --json'));
    const watch = start(['watch', 'a'], { env });
    await until(() => expect(watch.out()).toMatch(/x +1\n/));
    await out('delete a/x');
    await until(() => expect(watch.out()).toMatch(/x +\(deleted\)\n/));
    const resumed = start(['watch', 'a', '--json', `--after=${revision}`], { env });
    await until(() => expect(JSON.parse(resumed.out()).deleted).toBe(true));
    for (const each of [watch, resumed]) {
      each.interrupt();
      expect(await each.ended).toMatchObject({ code: 0, complaint: '' });
    }
  });

  it('import a file, and export one that imports as the same keys', async () => {
    const { out, run } = await centre();
    const [file, copy] = [join(scratch(), 'A.YML'), join(scratch(), 'copy.yaml')];
    writeFileSync(file, 'db:\r\n  port: 1\r\n  host: x\r\n');
    await out('set a/db.port 2');
    const into = ['import', file, '--into', 'a'];
    expect(await out([...into, '--dry-run'])).toMatch(/add +db.host\nkeep +db.port\nDry run/);
    expect((await run('get a/db.host')).code).toBe(1);
    expect(await out([...into, '--overwrite'])).toContain('1 added, 1 changed');
    await out(['export', 'a', '--to', copy]);
    expect((await run(['export', 'a', '--to', copy])).complaint).toContain('exists');
    await out(['import', copy, '--into', 'b/eu/']);
    await out('import - --into b/eu/ --format env', { stdin: Buffer.from('A=1') });
    expect(JSON.parse(await out('export b/eu/'))).toEqual({ A: '1', 'db.host': 'x', 'db.port': 1 });
  });
});

describe('the flags for files', () => {
  it('choose a document, keep variables, and nest an export', async () => {
    const { out, run } = await centre();
    const yaml = { stdin: Buffer.from('a.b: 1\n---\nspring.profiles: p\na.b: 2') };
    const env = { stdin: Buffer.from('a.c=$HOME') };
    const [importYaml, importEnv] = ['yaml', 'env'].map((f) => `import - --into n --format ${f}`);
    expect((await run(importYaml, yaml)).complaint).toContain('choose with --document; accepted');
    expect((await run(importEnv, env)).complaint).toMatch(/or set --keep-variables\n/);
    await out(`${importYaml} --document p`, yaml);
    await out(`${importEnv} --keep-variables`, env);
    expect(JSON.parse(await out('export n --nested'))).toEqual({ a: { b: 2, c: '$HOME' } });
    expect((await run('export n --nested --format env')).complaint).toContain(' --nested is only');
  });
});

describe('the commands for operators', () => {
  it('show the status and the locks', async () => {
    const { out, url } = await centre();
    const client = await connected({ urls: url });
    await client.propose({ type: 'acquire', lock: 'a/b', claim: 'c', ttlMs: 60_000, about: 'me' });
    expect(await out('status')).toMatch(/role +leader\n/);
    expect(await out('locks')).toMatch(/\na\/b +\d+ +0 +me\n$/);
  });

  it('transfer leadership, remove a member and add it again', async () => {
    const { cluster, leader, members, out } = await centre({ size: 3 });
    const [to, other] = cluster.ids.filter((id) => id !== leader.id);
    const url = `--url ${members[other].url}`;
    expect(await out(`members transfer ${to} ${url}`)).toBe(`${to} is the leader\n`);
    const { voters } = JSON.parse(await out(`members --json ${url}`)).effective;
    const { address } = voters.find(({ id }) => id === other);
    expect(await out(`members remove ${other} ${url}`)).not.toContain(`\n${other} `);
    expect(await out(`members add ${other} ${address} --url ${members[leader.id].url}`)).toMatch(
      RegExp(`\n${other} .*voter`),
    );
  });

  it('say which members are down, beside a table that stays as it is', async () => {
    const { cluster, leader, members, out, run } = await centre({ size: 3 });
    const [silent, running] = cluster.ids.filter((id) => id !== leader.id);
    const list = (id) => `members --url ${members[id].url}`;
    const table = await out(list(leader.id));
    expect(await run(list(running))).toMatchObject({
      code: 0,
      out: table,
      complaint: `to see which members are down, ask the leader ${leader.id} with --url\n`,
    });
    await cluster.stop(silent);
    const note = RegExp(`^the leader has not heard from ${silent} for \\d+ s\\n$`);
    const expected = { code: 0, out: table, complaint: expect.stringMatching(note) };
    await until(async () => expect(await run(list(leader.id))).toMatchObject(expected));
    await cluster.stop(leader.id);
    await until(async () => {
      expect((await run(list(running))).complaint).toContain(`${running} knows no leader`);
    });
  });

  it("report a member's answer, and not that another member is down", async () => {
    const error = { code: 'ERR_TIMEOUT', message: 'no leader is known', outcome: 'not-applied' };
    const alive = await listen((_, response) => {
      response.writeHead(503, { 'content-type': 'application/json' });
      response.end(JSON.stringify({ error: { ...error, retryable: true } }));
    });
    const down = await listen((request) => request.socket.destroy());
    for (const urls of [`${alive.url},${down.url}`, `${down.url},${alive.url}`]) {
      const { complaint } = await start(['locks', '--url', urls]).ended;
      expect(complaint).toContain('no leader is known');
    }
  });

  it('remove a voter that the majority needs only with --force', async () => {
    const { cluster, leader, members, run } = await centre({ size: 3 });
    const [silent, running] = cluster.ids.filter((id) => id !== leader.id);
    await cluster.stop(silent);
    const line = ['members', 'remove', running, '--url', members[leader.id].url];
    expect((await run(line)).complaint).toMatch(RegExp(`${silent} is silent.*--force`));
    expect(leader.status().voters).toContain(running);
    const forced = start([...line, '--force'], { env: {} });
    await until(() => expect(leader.status().voters).not.toContain(running));
    forced.interrupt();
    await forced.ended;
  });

  it('restore a backup into a new folder, and keep no backup that is damaged', async () => {
    const { out, run } = await centre();
    const folder = scratch();
    await out('set a/x 1');
    await out(['backup', join(folder, 'b')]);
    const data = join(folder, 'data');
    expect(await out(['restore', join(folder, 'b'), '--data', data, '--name', 'new'])).toContain(
      '--name new --members a=127.0.0.1:7400',
    );
    await out(['log', 'verify', data]);
    const { url } = await listen((_, response) => response.end('<html>'));
    expect((await run(['backup', join(folder, 'c'), '--url', url])).code).toBe(2);
    expect(readdirSync(folder).sort()).toEqual(['b', 'data']);
  });

  it('say how to reach the leader if a follower does not know its URL', async () => {
    const { cluster, leader, members, run } = await centre({ size: 3, handler: { urls: [] } });
    const { url } = members[cluster.ids.find((id) => id !== leader.id)];
    const { code, complaint } = await run(`members transfer --url ${url}`);
    expect([code, complaint]).toEqual([2, expect.stringContaining('--http-urls')]);
  });

  it('ask the next member if the first one is down', async () => {
    const { out, url } = await centre();
    const down = await listen((request) => request.socket.destroy());
    for (const line of ['status', 'set a/x 1']) await out(`${line} --url ${down.url},${url}`);
  });

  it('leave no file behind if a backup is interrupted', async () => {
    const folder = scratch();
    const { url } = await listen((_, response) => response.write('the beginning'));
    const backup = start(['backup', join(folder, 'b'), '--url', url]);
    await until(() => expect(statSync(join(folder, readdirSync(folder)[0])).size).toBe(13));
    backup.interrupt();
    expect((await backup.ended).complaint).toContain('interrupted');
    expect(readdirSync(folder)).toEqual([]);
  });

  it('exit with 3 and ask no other member if the answer to a change is lost', async () => {
    let requests = 0;
    const { url } = await listen((request) => {
      requests++;
      request.socket.destroy();
    });
    const said = await start(['members', 'remove', 'b', '--url', `${url},${url}`]).ended;
    expect([said.code, requests]).toEqual([3, 1]);
  });
});

describe('rights', () => {
  const secret = (name: string) => `${name}-0123456789abcdef`;
  const tokens = [
    { name: 'read', may: 'read' },
    { name: 'write', may: 'write' },
    { name: 'admin', may: 'admin' },
    { name: 'elsewhere', may: 'write', namespaces: ['other'] },
  ].map((one) => ({ ...one, token: secret(one.name) }));
  const [readers, writers] = [
    ['read', 'write', 'admin'],
    ['write', 'admin'],
  ];
  const TABLE: Record<string, [string, string[]]> = {
    status: ['', ['admin']],
    get: ['a/x', readers],
    set: ['a/x two', writers],
    delete: ['a/x', writers],
    list: ['a', readers],
    history: ['a/x', readers],
    changes: ['a/x', readers],
    conflicts: ['a', readers],
    rollback: ['a/x 1', writers],
    watch: ['a', readers],
    import: ['- --format env --into a --overwrite', writers],
    export: ['a', readers],
    locks: ['', [...readers, 'elsewhere']],
    jobs: ['', [...readers, 'elsewhere']],
    services: ['', readers],
    'services drain': ['stock/1', writers],
    'services resume': ['stock/1', writers],
    'services weight': ['stock/1 50', writers],
    members: ['', ['admin']],
    'members add': ['a elsewhere', ['admin']],
    'members remove': ['a', ['admin']],
    'members transfer': ['z', ['admin']],
    'devices add': ['till --read a', ['admin']],
    'devices list': ['', ['admin']],
    'devices update': ['till --new-secret', ['admin']],
    'devices remove': ['till', ['admin']],
    backup: ['FILE', ['admin']],
    'backup -': ['', ['admin']],
    namespaces: ['', [...readers, 'elsewhere']],
    settings: ['--keep-versions 20', ['admin']],
    compact: ['', ['admin']],
    'delete --prefix': ['a', writers],
    'delete --prefix --dry-run': ['a', readers],
    'rollback --revision 0': ['a', writers],
    'import --delete-missing': ['- --format env --into a --overwrite', writers],
    'export --revision 1': ['a', readers],
    'rollback --revision 0 --dry-run --diff': ['a', readers],
  };

  it('are tested for every command that calls a member', () => {
    // The commands that need `openCluster` have their rights in their own test files.
    expect(
      [...COMMANDS.keys()].filter(
        (name) => !TABLE[name] && !/^(serve|token|activate|peers|machine )/.test(name),
      ),
    ).toEqual(['purge', 'outbox', 'restore']);
  });

  it.each(Object.entries(TABLE))('decide which tokens may run %s', async (name, [rest, may]) => {
    const { cluster, env, leader } = await centre({ handler: { tokens } });
    const file = join(scratch(), 'backup');
    if (name.startsWith('services')) {
      const machine = cluster.machine(leader.id);
      const registry = new ServiceRegistry({ proposer: leader, machine });
      onTestFinished(() => registry.close());
      await registry.register({ service: 'stock', id: '1', address: 'http://one' });
    }
    const args = `${name} ${rest}`.trim().split(' ');
    for (const kind of ['none', 'unknown', ...tokens.map((one) => one.name)]) {
      await new KvClient({ proposer: leader, namespace: 'a' }).set('x', '1');
      const all = { ...env, COXSWAIN_TOKEN: kind === 'none' ? '' : secret(kind) };
      const typed = args.map((arg) => (arg === 'FILE' ? file + kind : arg));
      const command = start(typed, { env: all, stdin: Buffer.from('x=2') });
      if (name === 'watch' && may.includes(kind)) {
        await until(() => expect(command.out()).not.toBe(''));
        command.interrupt();
      }
      const { code, complaint } = await command.ended;
      // A cluster of one that is no hub refuses these, after it has checked the rights.
      const said = name === 'backup -' ? expect.stringContaining('a verified backup') : '';
      const allowed = /^(members|devices) /.test(name) ? [2, 'ERR_INVALID_OPTION'] : [0, said];
      const expected = may.includes(kind) ? allowed : [2, 'ERR_ACCESS_DENIED'];
      expect([kind, code, complaint.split(':')[0]]).toEqual([kind, ...expected]);
      expect(complaint).not.toContain(secret(kind));
    }
  });

  it('come from --token before the variables, and from a token file', async () => {
    const { env, out } = await centre({ handler: { tokens } });
    const file = join(scratch(), 'token');
    writeFileSync(file, `${secret('write')}\r\n`);
    const more = { env: { ...env, COXSWAIN_TOKEN_FILE: file } };
    await out('set a/x 1', more);
    await out(`set a/x 2 --token ${secret('admin')}`, more);
    expect(await out('history a/x', more)).toMatch(/\n2 .* admin .*\n1 .* write /);
  });
});

describe('usage', () => {
  it('lists only the commands for machines after machine --help', async () => {
    const { code, out } = await start(['machine', '--help']).ended;
    expect(code).toBe(0);
    expect(out).toMatch(/^npx coxswain machine COMMAND.*machine export/s);
    expect(out).not.toContain('members add');
  });

  it.each([...COMMANDS.keys()])('is printed by %s --help and by help', async (name) => {
    const said = await start([...name.split(' '), '--help']).ended;
    expect(said).toMatchObject({ code: 0, out: expect.stringMatching(`^npx coxswain ${name} `) });
    expect((await start(['help', ...name.split(' ')]).ended).out).toBe(said.out);
  });

  it.each([
    ['put a/b 1', "use 'set'"],
    ['verify data', "use 'log verify'"],
    ['--json', 'the command is missing'],
    ['get beta', 'needs a namespace and a key'],
    ['get /beta', 'must begin with a namespace'],
    ['set a/b', 'VALUE is missing'],
    ['set a/b two words', "'words' is one argument too many"],
    ['rollback a/b last', 'VERSION takes a whole number'],
    ['import a.json', '--into is missing'],
    ['list a --dry-run', "Unknown option '--dry-run'; accepted: --"],
    ['get a/b --at 1 --at 2', '--at is given twice'],
    ['serve --data d --http 127.0.0.1:0', 'not 0'],
    ['backup no/such/file', 'the directory no/such does not exist'],
    ['serve --data d --key k', '--cert is missing'],
    ['status --ca nowhere.pem', '--ca cannot be read (ENOENT)'],
    ['status --timeout 0', '--timeout takes 1 to'],
  ])('errors name the cause of: %s', async (line, cause) => {
    const { url } = await listen((_, response) => response.writeHead(404).end());
    expect(await start(line.split(' '), { env: { COXSWAIN_URLS: url } }).ended).toMatchObject({
      code: 2,
      out: '',
      complaint: expect.stringContaining(cause),
    });
  });
});
