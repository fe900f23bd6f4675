// `serve --machines`, in real processes. The modules import another copy of the library.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { bundle } from '../../support/bundle.ts';
import { OWN_HOME, OWN_TOKEN } from '../../support/http/own-token.ts';
import { freeAddress, tempFolder } from '../../support/open-cluster/members.ts';

const cli = join(await bundle(['src/cli/main.ts']), 'src/cli/main.mjs');
const library = join(await bundle(['src/index.ts']), 'src/index.mjs');
const exec = promisify(execFile);
const LONG_MS = 60_000;

const IMPORT = `import { defineMachine } from '${pathToFileURL(library)}';`;
const REQUIRE = `const { defineMachine } = require(${JSON.stringify(library)});`;
const CODE = `
const input = { '~standard': { version: 1, validate: (value) =>
  typeof value === 'number' ? { value } : { issues: [{ message: 'no number' }] } } };
const Bank = defineMachine({
  state: () => ({ cents: 0 }),
  commands: { pay: { input, run(state, cents) {
    if (cents < 0) throw new Error('no debts');
    return (state.cents += cents);
  } } },
  queries: { cents: (state) => state.cents },
});
class Total {
  input = input;
  sum = 0;
  apply(amount) { return (this.sum += amount); }
  query() { return this.sum; }
  snapshot() { return Buffer.from(String(this.sum)); }
  async restore(chunks) { for await (const all of chunks) this.sum = Number(Buffer.from(all)); }
}
setInterval(() => {}, 1000);
`;
const BOTH = '{ bank: Bank, total: () => new Total() }';

async function place() {
  const [cwd, http, address] = [tempFolder(), await freeAddress(), await freeAddress()];
  const env = {
    ...OWN_HOME,
    COXSWAIN_HTTP: http,
    COXSWAIN_URLS: `http://${http}`,
    COXSWAIN_MEMBERS: `a=${address}`,
  };
  const run = (...args: string[]) => exec(process.execPath, [cli, ...args], { cwd, env });
  const curl = async (path: string, ...args: string[]) => {
    const retry = ['--retry', '20', '--retry-delay', '1', '-w', '%{http_code}'];
    const { stdout } = await exec('curl', [
      '-H',
      `authorization: Bearer ${OWN_TOKEN}`,
      '-s',
      ...retry,
      `http://${http}/v1/machines${path}`,
      ...args,
    ]);
    return stdout.trim().split('\n').slice(-2).join(' ');
  };
  const serve = async (...args: string[]) => {
    const child = spawn(process.execPath, [cli, 'serve', ...args], { cwd, env });
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(child.stdout, 'data');
    return async () => child.kill('SIGTERM') && (await once(child, 'exit'))[0];
  };
  const write = (name: string, text: string) => writeFileSync(join(cwd, name), text);
  return { address, curl, run, serve, write };
}

test(
  'a restored backup is served with its machines, and refused with others',
  async () => {
    const { address, curl, run, serve, write } = await place();
    write('my machines #1.mjs', `${IMPORT}${CODE}export const machines = ${BOTH};`);
    write(
      'swapped.mjs',
      `${IMPORT}${CODE}export default { total: Bank, bank: () => new Total() };`,
    );
    const machines = ['--machines', 'my machines #1.mjs'];
    const stopFirst = await serve('--data', 'a', ...machines);
    expect(await curl('/bank/pay', '-d', '5')).toBe('{"result":5} 200');
    expect(await curl('/total/propose', '-d', '7')).toMatch(/"result":7,.* 200/);
    await run('backup', 'backup');
    expect(await stopFirst()).toBe(0);

    await run('restore', 'backup', '--data', 'b', '--name', 'second', '--address', address);
    const restored = ['--data', 'b', '--name', 'second'];
    await expect(run('serve', ...restored)).rejects.toThrow(/machine 'total'.*lacks it/);
    await expect(run('serve', ...restored, '--machines', 'swapped.mjs')).rejects.toThrow(
      /written by hand/,
    );
    const stopSecond = await serve(...restored, ...machines);
    expect(await curl('/bank/cents', '-X', 'POST')).toBe('{"result":5} 200');
    expect(await curl('/total/read', '-X', 'POST')).toBe('{"result":7} 200');
    expect(await curl('/bank/pay', '-d', '"5"')).toMatch(/ERR_INVALID_INPUT.*"not-applied".* 400/);
    expect(await curl('/bank/pay', '-d', '-1')).toMatch(/no debts.* 422/);
    expect(await stopSecond()).toBe(0);
  },
  LONG_MS,
);

test.each([
  [
    'named.mjs',
    `${IMPORT}${CODE}export { Bank as bank, Total };`,
    /^\{"machines":\[\{"name":"bank"[^{]*$/,
  ],
  ['whole.cjs', `${REQUIRE}${CODE}module.exports = ${BOTH};`, /"bank".*"total"/],
  [
    'listed.cjs',
    `${REQUIRE}${CODE}module.exports = { Total: 1, machines: ${BOTH} };`,
    /"bank".*"total"/,
  ],
  [
    'compiled.cjs',
    `${REQUIRE}${CODE}exports.__esModule = true; exports.default = ${BOTH};`,
    /"bank".*"total"/,
  ],
])(
  'serve finds the machines in %s',
  async (name, text, pattern) => {
    const { curl, serve, write } = await place();
    write(name, text);
    await serve('--data', 'a', '--machines', `./${name}`);
    expect(await curl('')).toMatch(pattern);
  },
  LONG_MS,
);

test.each([
  ['missing.mjs', undefined, /does not exist: \/.*missing.mjs/],
  [
    'throws.mjs',
    '\nthrow new TypeError("no setting");',
    /TypeError: no setting \(at .*throws.mjs:2/,
  ],
  ['empty.mjs', 'export const one = 1;', /exports no machine/],
  ['unnamed.mjs', `${IMPORT}${CODE}export default Bank;`, /must give each machine a name/],
  ['typed.ts', 'export enum Kind { One }', /Compile it to JavaScript/],
])(
  'serve explains why it cannot use %s',
  async (name, text, pattern) => {
    const { run, write } = await place();
    if (text !== undefined) write(name, text);
    const failure = { code: 2, stderr: expect.stringMatching(pattern) };
    await expect(run('serve', '--data', 'a', '--machines', name)).rejects.toMatchObject(failure);
  },
  LONG_MS,
);

test(
  'serve gives the cluster the resolver in a module',
  async () => {
    const { run, write } = await place();
    write('wrong.mjs', "export const resolver = 'newest';");
    const failure = { code: 2, stderr: expect.stringContaining('resolver is "newest"') };
    const serving = run('serve', '--data', 'a', '--resolver', 'wrong.mjs');
    await expect(serving).rejects.toMatchObject(failure);
  },
  LONG_MS,
);
