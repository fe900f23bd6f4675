// No emitter of the package lets one listener silence another.
import { readFileSync } from 'node:fs';
import { createMemoryCluster, RaftNode } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { EventEmitter } from 'eventemitter3';
import { expect, onTestFinished, test } from 'vitest';
import { HostEmitter } from '../../../src/host/index.ts';
import { Registration } from '../../../src/services/registry/registration.ts';
import { CircuitBreaker } from '../../../src/services/resilience/circuit-breaker.ts';

const { exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const folders = Object.keys(exports).filter((path) => /^\.(\/[a-z]+)?$/.test(path));
const modules = await Promise.all(
  folders.map((folder) => import(/* @vite-ignore */ `coxswain${folder.slice(1)}`)),
);
/** Functions return these; their classes are exported as types only. */
const returned = [CircuitBreaker, Registration];
const emitters = [...new Set([...modules.flatMap(Object.values), ...returned])].filter(
  (value) => value?.prototype instanceof EventEmitter,
);

async function create(Emitter, logger) {
  // The constructor of a class has nothing to do with how it emits, and needs many parts.
  if (Emitter !== RaftNode) return Reflect.construct(HostEmitter, [logger], Emitter);
  const stateMachine = () => KvMachine.create();
  const cluster = await createMemoryCluster({ size: 1, stateMachine, logger });
  onTestFinished(() => cluster.close());
  return cluster.node('a');
}

test('the search finds the emitters of every entry point', () => {
  const names = emitters.map(({ name }) => name);
  const known = ['RaftNode', 'SyncEngine', 'AlertManager', 'HealthChecker'];
  expect(names).toEqual(expect.arrayContaining(known));
});

test.for(emitters)(
  '$name calls the next listener when one throws, and logs it',
  async (Emitter) => {
    const [heard, logged]: unknown[][] = [[], []];
    const ignore = () => undefined;
    const error = ({ err }) => logged.push(err.message);
    const emitter = await create(Emitter, { debug: ignore, info: ignore, warn: ignore, error });
    emitter.once('event', () => {
      throw new Error('a mistake of the host');
    });
    emitter.on('event', (value) => heard.push(value));
    emitter.emit('event', 1);
    emitter.emit('event', 2);
    expect({ heard, logged }).toEqual({ heard: [1, 2], logged: ['a mistake of the host'] });
  },
);
