// TransportCarrier on a network that loses, repeats and delays frames, with members that are
// started anew, and with names that are not proved.
import { MemoryNetwork } from 'coxswain';
import { TransportCarrier } from 'coxswain/carriers';
import { TcpTransport } from 'coxswain/tcp';
import { ManualClock } from 'coxswain/testkit';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { Authority } from '../../support/tcp/authority.ts';
import { freePort } from '../../support/tcp/members.ts';

let clock: ManualClock;
let network: MemoryNetwork;
beforeEach(() => {
  clock = new ManualClock();
  network = new MemoryNetwork({ clock });
});

const echo = async (from, message) => Buffer.from(`${from}: ${Buffer.from(message)}`);

/** `id` is `eu/a`, for example. */
async function open(id: string, answer = echo, transport = network.transport(id)) {
  const [site, name] = id.split('/');
  const carrier = new TransportCarrier(transport, { address: `${name}@memory`, clock });
  await carrier.open(site, answer);
  onTestFinished(() => settled(carrier.close()));
  return carrier;
}

/** Time passes until the promise is settled. Returns its value or its error. */
async function settled<T>(promise: Promise<T>, limitMs = 60_000): Promise<T> {
  let isSettled = false;
  const settle = () => {
    isSettled = true;
  };
  promise.then(settle, settle);
  await clock.until(() => isSettled, limitMs);
  return promise.catch((error) => error);
}

function ask(carrier, message: string | Uint8Array = 'question', to = 'us/a') {
  const [site, name] = to.split('/');
  const options = { signal: new AbortController().signal, timeoutMs: 55_000 };
  return carrier.ask(site, `${name}@memory`, Buffer.from(message), options);
}

/** A transport that passes on what `change` returns for each frame that is sent. */
function changing(id: string, change: (frame: Uint8Array) => readonly Uint8Array[]) {
  const inner = network.transport(id);
  const send = (to, parts, lane) => {
    for (const frame of change(Buffer.concat(parts))) inner.send(to, [frame], lane);
    return true;
  };
  return {
    supports: inner.supports,
    open: inner.open.bind(inner),
    setPeers: inner.setPeers.bind(inner),
    close: inner.close.bind(inner),
    send,
  };
}

test.each([0, 1, 2])('a request that loses frame %i fails within seconds', async (lost) => {
  let sent = 0;
  const drop = (frame) => (sent++ === lost ? [] : [frame]);
  const eu = await open('eu/a', echo, changing('eu/a', drop));
  await open('us/a');
  const startMs = clock.now();
  const loss = { code: 'ERR_TRANSPORT', retryable: true };
  expect(await settled(ask(eu, Buffer.alloc(20_000)))).toMatchObject(loss);
  expect(clock.now() - startMs).toBeLessThan(3000);
  expect(`${await settled(ask(eu))}`).toBe('eu: question');
});

test('a response that loses a frame fails within seconds, not after half a minute', async () => {
  let sent = 0;
  const drop = (frame) => (sent++ === 1 ? [] : [frame]);
  const eu = await open('eu/a');
  await open('us/a', async () => Buffer.alloc(20_000), changing('us/a', drop));
  const startMs = clock.now();
  expect(await settled(ask(eu))).toMatchObject({ code: 'ERR_TRANSPORT', retryable: true });
  expect(clock.now() - startMs).toBeLessThan(3000);
});

test('duplicated and reordered frames result in one request and one response', async () => {
  network.duplicate = 0.5;
  network.delayMs = [0, 20];
  const eu = await open('eu/a');
  await open('us/a', async (_from, message) => message);
  const message = Buffer.from(Array.from({ length: 100_000 }, (_, at) => at % 251));
  const answer = await settled(ask(eu, message));
  expect(message.equals(answer as Buffer)).toBe(true);
});

test('a request ends soon when the member that has it restarts', async () => {
  const eu = await open('eu/a');
  const before = await open('us/a', () => new Promise(() => undefined));
  const asked = ask(eu);
  asked.catch(() => undefined);
  await clock.advance(1500);
  // Nothing is heard of the end of the process.
  network.cut('eu/a', 'us/a');
  await settled(before.close());
  network.heal();
  await open('us/a');
  const startMs = clock.now();
  const loss = { code: 'ERR_TRANSPORT', message: expect.stringContaining('has restarted') };
  expect(await settled(asked)).toMatchObject(loss);
  expect(clock.now() - startMs).toBeLessThan(1500);
  expect(`${await settled(ask(eu))}`).toBe('eu: question');
});

test('a response from before a restart does not match the next request', async () => {
  const answers: ((answer: Uint8Array) => void)[] = [];
  const wait = () => new Promise<Uint8Array>((resolve) => void answers.push(resolve));
  await open('us/a', wait);
  const before = await open('eu/a');
  ask(before, 'old').catch(() => undefined);
  await clock.advance(10);
  network.cutOneWay('eu/a', 'us/a');
  await settled(before.close());
  network.heal();
  const asked = ask(await open('eu/a'), 'new');
  await clock.advance(10);
  answers[0]?.(Buffer.from('to the old question'));
  await clock.advance(10);
  answers[1]?.(Buffer.from('to the new question'));
  expect(`${await settled(asked)}`).toBe('to the new question');
});

test('only the member that got the request can respond', async () => {
  const numbers: Uint8Array[] = [];
  const note = (frame) => {
    numbers.push(frame.subarray(1, 9));
    return [frame];
  };
  const eu = await open('eu/a', echo, changing('eu/a', note));
  let answer: (answer: Uint8Array) => void = () => undefined;
  await open('us/a', () => {
    return new Promise((resolve) => {
      answer = resolve;
    });
  });
  const asia = network.transport('asia/a');
  const address = 'memory';
  const self = { clusterId: '', id: 'asia/a', address, incarnation: '', protocolVersion: 1 };
  await asia.open(self, () => undefined);
  asia.setPeers([{ id: 'eu/a', address }]);
  const asked = ask(eu);
  await clock.advance(10);
  const fields = [Buffer.alloc(4), Buffer.of(0, 0, 0, 6), Buffer.alloc(4)];
  asia.send('eu/a', [Buffer.of(1), numbers[0], ...fields, Buffer.from('forged')], 'bulk');
  await clock.advance(10);
  answer(Buffer.from('true'));
  expect(`${await settled(asked)}`).toBe('true');
});

test.each(['us/b', 'eu', '/a', 'a b/c'])('a request from %s is refused by us/a', async (id) => {
  let asked = 0;
  await open('us/a', async () => Buffer.from(`${asked++}`));
  const inner = network.transport(id);
  // Whatever the carrier calls itself: the name that the transport has proved counts.
  const eu = await open('eu/a', echo, inner);
  const refusal = { code: 'ERR_PEER_REFUSED', message: expect.stringContaining(`'${id}'`) };
  expect(await settled(ask(eu))).toMatchObject(refusal);
  expect(asked).toBe(0);
});

test('a member with too many pending requests must back off, and is served later', async () => {
  const answers: (() => void)[] = [];
  const wait = () =>
    new Promise<Uint8Array>((resolve) => void answers.push(() => resolve(Buffer.from('x'))));
  await open('us/a', wait);
  const eu = await open('eu/a');
  const asked = Array.from({ length: 64 }, () => ask(eu));
  await clock.advance(10);
  const busy = { code: 'ERR_QUEUE_FULL', retryable: true, retryAfterMs: 1000 };
  expect(await settled(ask(eu))).toMatchObject(busy);
  for (const answer of answers) answer();
  expect(await settled(Promise.all(asked))).toHaveLength(64);
  const next = ask(eu);
  await clock.advance(10);
  answers.at(-1)?.();
  expect(`${await settled(next)}`).toBe('x');
});

test('nothing is left of requests that were answered, lost, aborted and left alone', async () => {
  const eu = await open('eu/a');
  const us = await open('us/a', async (from, message) => {
    return message.length === 3 ? new Promise(() => undefined) : echo(from, message);
  });
  await settled(ask(eu));
  await settled(ask(eu, 'question', 'us/b'));
  const caller = new AbortController();
  const options = { signal: caller.signal, timeoutMs: 55_000 };
  const asked = eu.ask('us', 'a@memory', Buffer.from('abc'), options);
  await clock.advance(5);
  caller.abort();
  expect(await settled(asked)).toMatchObject({ code: 'ERR_ABORTED' });
  // The connection is kept for a while.
  await clock.advance(61_000);
  expect(clock.pendingTimers).toBe(0);
  await settled(Promise.all([eu.close(), us.close()]));
  expect(clock.pendingTimers).toBe(0);
});

test('a member is only served if its certificate has its name', async () => {
  const authority = new Authority();
  const make = async (id: string, names: readonly string[]) => {
    const [site, name] = id.split('/');
    const address = `${name}@127.0.0.1:${await freePort()}`;
    const transport = new TcpTransport({ tls: authority.issue(names) });
    const carrier = new TransportCarrier(transport, { address });
    await carrier.open(site, echo);
    onTestFinished(() => carrier.close());
    return { address, carrier };
  };
  const { address } = await make('us/a', ['us/a']);
  const options = { signal: new AbortController().signal, timeoutMs: 50_000 };
  const right = await make('eu/a', ['eu/a']);
  const answer = await right.carrier.ask('us', address, Buffer.from('?'), options);
  expect(`${Buffer.from(answer)}`).toBe('eu: ?');
  const wrong = await make('eu/a', ['asia/a']);
  const message = expect.stringContaining('the certificate of eu/a does not name eu/a');
  await expect(wrong.carrier.ask('us', address, Buffer.from('?'), options)).rejects.toMatchObject({
    code: 'ERR_TRANSPORT',
    message,
  });
});

test('a carrier says why it cannot open its transport', async () => {
  const address = `a@127.0.0.1:${await freePort()}`;
  const [first, second] = [1, 2].map(() => new TransportCarrier(new TcpTransport(), { address }));
  onTestFinished(() => Promise.all([first?.close(), second?.close()]).then(() => undefined));
  await first?.open('eu', echo);
  await expect(second?.open('eu', echo)).rejects.toThrow('EADDRINUSE');
});

test.each([
  [undefined, 'options is '],
  [{}, 'address is undefined'],
  [{ address: '127.0.0.1:7100' }, "such as 'a@10.1.0.1:7100'"],
  [{ address: 'eu/a@127.0.0.1:7100' }, 'address is '],
  [{ address: 'a@127.0.0.1:7100', member: 'a' }, "there is no option 'member'"],
  [{ address: 'a@127.0.0.1:7100', clock: {} }, 'clock is '],
])('new TransportCarrier(transport, %j) names the wrong option', (options, named) => {
  expect(() => new TransportCarrier(network.transport('eu/a'), options)).toThrow(named);
  expect(() => new TransportCarrier({}, { address: 'a@b:1' })).toThrow('transport is ');
});
