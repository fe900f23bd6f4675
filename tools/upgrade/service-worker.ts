// One process of an upgrade: a member or a worker, from either build. It answers its parent, and
// closes at SIGTERM.
import { answerParent, fail } from '../processes/answer-parent.ts';
import {
  BOOKS,
  type BookName,
  type BookState,
  LOCAL,
  type MemberState,
  SHARED,
} from './journal.ts';
import { Load } from './load.ts';
import type { MemberStatus, ProcessSettings, Request } from './messages.ts';
import { openService } from './open-service.ts';

const settings: ProcessSettings = JSON.parse(process.argv[2] as string);
const service = await openService(settings, fail);
const load = new Load(settings, service);

async function readStatus(): Promise<MemberStatus> {
  const isReady = await service.isReady();
  const { leader, machineVersion = 0 } = service.node()?.status() ?? {};
  return { leader, machineVersion, isReady };
}

async function readState(): Promise<MemberState> {
  const local = { consistency: 'local' } as const;
  const keys: Record<string, MemberState['keys'][string]> = {};
  for (const namespace of [SHARED, LOCAL]) {
    for await (const { content, key, version } of service.keys(namespace).list('', local)) {
      keys[`${namespace}/${key}`] = { value: content, version };
    }
  }
  const ledger = await service.ledger.ids(undefined, local);
  const books = await Promise.all(BOOKS.map(readBook));
  return { member: settings.name, site: settings.site, keys, ledger, books };
}

async function readBook(name: BookName): Promise<BookState> {
  const book = service.book(name);
  const before = await book.contents(undefined);
  const refusal = await book.spoil().catch(({ message }: Error) => message);
  const contents = await book.contents(undefined);
  const isConverted = refusal === 'spoiled' && contents.spoiled === before.spoiled;
  return { ...contents, name, isConverted };
}

async function answer(request: Request): Promise<unknown> {
  switch (request.type) {
    case 'start-load':
      return load.start();
    case 'stop-load':
      return load.stop();
    case 'check':
      return load.check(request.stage);
    case 'status':
      return readStatus();
    case 'state':
      return readState();
    case 'snapshot':
      return service.node()?.takeSnapshot();
    case 'transfer':
      return service.node()?.transferLeadership(request.to);
  }
}

answerParent(answer, () => service.close(() => load.stop()));
