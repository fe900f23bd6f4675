// A user's project in a temporary folder: its files, its packages, and the programs that run in it.
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Program, type Variables } from './program.ts';

export interface ProjectParts {
  readonly folder: string;
  /** The packed package. */
  readonly tarball: string;
  /** Free ports for the service and for its member. */
  readonly ports: readonly [service: number, member: number];
}

/** Ranges of versions, by the name of the package. */
type Versions = Readonly<Record<string, string>>;

const FILES = fileURLToPath(new URL('projects', import.meta.url));
/** No host may report to its makers, or look for a later version of itself. */
const QUIET = {
  NO_COLOR: '1',
  DO_NOT_TRACK: '1',
  NEXT_TELEMETRY_DISABLED: '1',
  DENO_NO_UPDATE_CHECK: '1',
  PM2_DISABLE_VERSION_CHECK: 'true',
  PM2_DISCRETE_MODE: 'true',
  npm_config_audit: 'false',
  npm_config_fund: 'false',
  npm_config_update_notifier: 'false',
  pnpm_config_update_notifier: 'false',
};

export class Project {
  readonly folder: string;
  readonly url: string;
  readonly #tarball: string;
  readonly #variables: Variables;
  readonly #programs: Program[] = [];

  constructor({ folder, ports: [service, member], tarball }: ProjectParts) {
    this.folder = folder;
    this.url = `http://127.0.0.1:${service}`;
    this.#tarball = tarball;
    this.#variables = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => isInherited(name))),
      ...QUIET,
      PATH: [join(folder, 'node_modules/.bin'), process.env['PATH']].join(delimiter),
      PM2_HOME: join(folder, '.pm2'),
      DENO_DIR: join(folder, '.deno'),
      PORT: String(service),
      COXSWAIN_DATA: join(folder, 'data'),
      COXSWAIN_MEMBERS: `a=127.0.0.1:${member}`,
    };
    this.copy('app');
  }

  /** Adds the files of a folder in `tools/hosts/projects`. */
  copy(name: string): void {
    cpSync(join(FILES, name), this.folder, { recursive: true });
  }

  write(path: string, text: string): void {
    mkdirSync(dirname(join(this.folder, path)), { recursive: true });
    writeFileSync(join(this.folder, path), text);
  }

  edit(path: string, before: string, after: string): void {
    this.write(path, readFileSync(join(this.folder, path), 'utf8').replace(before, after));
  }

  /** Makes the project depend on the packed package, and on `packages`. */
  writeManifest(packages: Versions = {}, fields = {}): void {
    const dependencies = { coxswain: `file:${this.#tarball}`, ...packages };
    this.write('package.json', JSON.stringify({ type: 'module', dependencies, ...fields }));
  }

  async install(packages?: Versions, fields?: object): Promise<void> {
    this.writeManifest(packages, fields);
    await this.run('npm install --prefer-offline');
  }

  /** Resolves with the output of a shell command. Rejects unless it ends with 0. */
  run(command: string, variables: Variables = {}): Promise<string> {
    return this.start(command, variables).succeeded();
  }

  start(command: string, variables: Variables = {}): Program {
    const program = new Program(command, this.folder, { ...this.#variables, ...variables });
    this.#programs.push(program);
    return program;
  }

  /** The last command, with what it has printed. */
  lastOutput(): string {
    return this.#programs.at(-1)?.describe() ?? '';
  }

  killPrograms(): void {
    for (const program of this.#programs) program.kill();
  }
}

/** `npm run` describes this repository in variables, which would mislead the project's own npm. */
function isInherited(name: string): boolean {
  return !/^(COXSWAIN_|NODE_ENV$|npm_(package|lifecycle|config_(local_prefix|loglevel)))/.test(
    name,
  );
}
