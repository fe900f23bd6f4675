// Bugs in how several processes share one folder.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const GUIDE = 'docs/guide/web-service.md';

const ROWS: readonly Row[] = [
  [
    'oldest-process-takes-over',
    'the member moves to the process that a reload stops next, and runs the old code',
    'src/cluster/rules/succession.ts',
    'other.order - one.order',
    'one.order - other.order',
  ],
  [
    'outdated-process-joins',
    'a process that lacks a machine version in force looks healthy, and can never take over',
    'src/cluster/shared-directory/option-prints.ts',
    '!missing.includes(version)',
    'false',
  ],
  [
    'relayed-caller-is-local',
    'a request from another machine has all rights once a process has passed it on',
    'src/cluster/shared-directory/relayed-request.ts',
    'const connection = { encrypted, remoteAddress };',
    "const connection = { encrypted, remoteAddress: '127.0.0.1' };",
  ],
  [
    'sockets-open-to-others',
    'every user of the machine can reach the member, with all rights',
    'src/cluster/shared-directory/socket-folder.ts',
    'if ((found.mode & 0o077) !== 0) await chmod(path, 0o700);',
    '',
  ],
  [
    'socket-path-too-long',
    'the path of a socket is cut short, so a folder with a long path cannot be shared',
    'src/cluster/shared-directory/socket-folder.ts',
    "isLong ? await open(path, 'r') : undefined",
    'undefined',
  ],
  [
    'request-fails-in-a-takeover',
    'a mounted handler answers 503 during each reload',
    'src/cluster/shared-directory/shared-handler.ts',
    'await this.#awaitTakeover(untilMs);',
    '',
  ],
];

export const SHARED_FOLDER: readonly Mutant[] = fromRows(GUIDE, ROWS);
