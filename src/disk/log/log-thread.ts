// Writes a log on a thread of its own. Node.js does its other work with files on four threads,
// which also look up names and hash passwords: four slow calls of the host would delay every write
// of the log, for longer than members wait for a leader.
import type * as NodeFs from 'node:fs';
import { constants } from 'node:fs';
import type * as NodeThreads from 'node:worker_threads';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { printable } from '../../errors.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import { awaitDescriptor } from '../await-descriptor.ts';
import { cannotSync } from '../folders.ts';
import type { Files, LogFile, LogFiles } from '../system.ts';
import { plainLogFiles } from './plain-log-files.ts';

/** What both threads see. */
interface SharedMemory {
  /**
   * Three u32: the number of calls so far, the file, and how many bytes of `memory` to write there.
   * 0 bytes: the call comes as a message. Then two doubles: where in the file to write, and how
   * long the call took, in ms.
   */
  readonly control: SharedArrayBuffer;
  readonly memory: SharedArrayBuffer;
  /** The files do not sync by themselves. */
  readonly syncs: boolean;
}

interface ThreadData extends SharedMemory {
  /** The thread takes messages without an event loop. Deno cannot do that with `parentPort`. */
  readonly requests: MessagePort;
}

/** A function of node:fs with its arguments, or bytes for a file. */
type ThreadRequest =
  | { readonly name: FileCall; readonly args: readonly unknown[] }
  | { readonly file: number; readonly at: number; readonly bytes: Uint8Array };

type FileCall = 'openSync' | 'closeSync' | 'renameSync' | 'fsyncSync';

type ThreadReply =
  | { readonly value: unknown }
  | { readonly error: { readonly code: string | undefined; readonly message: string } };

interface WriteCall {
  readonly file: number;
  readonly at: number;
  /** How many bytes of the shared memory to write. 0: there is a message. */
  readonly bytes: number;
  readonly message: ThreadRequest | undefined;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

const CONTROL_BYTES = 32;
/** Records that are longer get memory of their own. */
const MEMORY_BYTES = 4 * 1024 * 1024;
const FLAGS =
  process.platform === 'linux' ? constants.O_RDWR | constants.O_DSYNC : constants.O_RDWR;

/** Uses `files`, with a warning, if this process may not start threads. */
export async function openLogFiles(files: Files): Promise<LogFiles> {
  try {
    return await LogThread.start();
  } catch (cause) {
    const text = 'coxswain cannot start a thread for the log, so slow work with files delays it';
    process.emitWarning(printable(`${text}: ${messageOf(cause)}`));
    return plainLogFiles(files);
  }
}

class LogThread implements LogFiles {
  lastSyncMs: number | undefined;
  readonly #worker: Worker;
  readonly #requests: MessagePort;
  readonly #words: Int32Array;
  readonly #numbers: Float64Array;
  readonly #memory: Uint8Array;
  readonly #waiting: WriteCall[] = [];
  #current: WriteCall | undefined;
  #fault: unknown;

  static async start(): Promise<LogThread> {
    const shared: SharedMemory = {
      control: new SharedArrayBuffer(CONTROL_BYTES),
      memory: new SharedArrayBuffer(MEMORY_BYTES),
      syncs: process.platform !== 'linux',
    };
    // A file of its own would be lost when the host is bundled.
    const source = `(${runThread})(require('node:fs'), require('node:worker_threads'))`;
    const { port1: ours, port2: requests } = new MessageChannel();
    const worker = new Worker(source, {
      eval: true,
      workerData: { ...shared, requests } satisfies ThreadData,
      transferList: [requests],
      // Neither flags nor NODE_OPTIONS may load the host's agents into this small thread.
      execArgv: [],
      env: {},
      name: 'coxswain-log',
      resourceLimits: { maxOldGenerationSizeMb: 32, maxYoungGenerationSizeMb: 4 },
    });
    await new Promise((resolve, reject) => {
      worker.once('online', resolve);
      worker.once('error', reject);
    });
    return new LogThread(worker, ours, shared);
  }

  private constructor(worker: Worker, requests: MessagePort, { control, memory }: SharedMemory) {
    this.#worker = worker;
    this.#requests = requests;
    this.#words = new Int32Array(control, 0, 3);
    this.#numbers = new Float64Array(control, 16, 2);
    this.#memory = new Uint8Array(memory);
    worker.on('message', (answer: ThreadReply | undefined) => this.#answered(answer));
    worker.on('error', (error) => this.#ended(error));
    worker.on('exit', () => this.#ended(new Error('the thread that writes the log has ended')));
    // It must not keep the process alive while there is nothing to write.
    worker.unref();
  }

  async open(path: string): Promise<LogFile> {
    const file = (await awaitDescriptor(path, () => this.#call('openSync', path, FLAGS))) as number;
    return {
      write: async (at, bytes) => {
        const isOurs = bytes.buffer === this.#memory.buffer;
        const message = isOurs ? undefined : { file, at, bytes };
        await this.#add({ file, at, bytes: isOurs ? bytes.length : 0, message });
        this.lastSyncMs = this.#numbers[1];
      },
      close: async () => void (await this.#call('closeSync', file)),
    };
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#call('renameSync', from, to);
  }

  async syncFolder(path: string): Promise<void> {
    // Windows cannot sync folders, and does not need to.
    if (process.platform === 'win32') return;
    const folder = await awaitDescriptor(path, () => this.#call('openSync', path, 'r'));
    try {
      await this.#call('fsyncSync', folder);
    } catch (error) {
      if (!cannotSync(error)) throw error;
    } finally {
      await this.#call('closeSync', folder);
    }
  }

  room(bytes: number): Uint8Array {
    if (bytes > this.#memory.length) return new Uint8Array(new SharedArrayBuffer(bytes));
    return this.#memory.subarray(0, bytes);
  }

  async close(): Promise<void> {
    // All files are closed, so nothing is under way.
    this.#fault ??= new Error('the log is closed');
    await this.#worker.terminate();
  }

  #call(name: FileCall, ...args: readonly unknown[]): Promise<unknown> {
    return this.#add({ file: 0, at: 0, bytes: 0, message: { name, args } });
  }

  #add({ at, bytes, file, message }: Omit<WriteCall, 'resolve' | 'reject'>): Promise<unknown> {
    if (this.#fault !== undefined) return Promise.reject(this.#fault);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ file, at, bytes, message, resolve, reject });
      if (this.#current === undefined) this.#next();
    });
  }

  #next(): void {
    const call = this.#waiting.shift();
    this.#current = call;
    if (call === undefined) {
      this.#worker.unref();
      return;
    }
    this.#worker.ref();
    if (call.message !== undefined) this.#requests.postMessage(call.message);
    this.#words[1] = call.file;
    this.#words[2] = call.bytes;
    this.#numbers[0] = call.at;
    Atomics.add(this.#words, 0, 1);
    Atomics.notify(this.#words, 0);
  }

  #answered(answer: ThreadReply | undefined): void {
    const call = this.#current;
    if (answer === undefined || 'value' in answer) call?.resolve(answer?.value);
    else call?.reject(Object.assign(new Error(answer.error.message), answer.error));
    this.#next();
  }

  #ended(cause: unknown): void {
    this.#fault ??= cause;
    this.#requests.close();
    const left = [this.#current, ...this.#waiting.splice(0)];
    this.#current = undefined;
    for (const call of left) call?.reject(this.#fault);
  }
}

/** What the thread runs. It is sent there as text, so it must not use anything of this file. */
function runThread(fs: typeof NodeFs, threads: typeof NodeThreads): void {
  const { parentPort, receiveMessageOnPort, workerData } = threads;
  const { control, memory, requests, syncs } = workerData as ThreadData;
  const words = new Int32Array(control, 0, 3);
  const numbers = new Float64Array(control, 16, 2);
  const own = new Uint8Array(memory);
  // The count is one of 32 bits, like that in the shared memory.
  for (let calls = 0; ; calls = (calls + 1) | 0) {
    // The other thread may be paused between its count and its wake-up. The call is done by then,
    // and the wake-up ends the wait for the next one too soon.
    while (Atomics.load(words, 0) === calls) Atomics.wait(words, 0, calls);
    const startedMs = performance.now();
    let answer: ThreadReply | undefined;
    try {
      let file = words[1] ?? 0;
      let bytes = words[2] ?? 0;
      let at = numbers[0] ?? 0;
      let source = own;
      const message: ThreadRequest | undefined =
        bytes > 0 ? undefined : receiveMessageOnPort(requests)?.message;
      if (message !== undefined && 'name' in message) {
        const call = fs[message.name] as (...args: readonly unknown[]) => unknown;
        answer = { value: call(...message.args) };
      } else {
        if (message !== undefined) {
          source = message.bytes as Uint8Array<SharedArrayBuffer>;
          file = message.file;
          at = message.at;
          bytes = source.length;
        }
        for (let done = 0; done < bytes;) {
          done += fs.writeSync(file, source, done, bytes - done, at + done);
        }
        if (syncs) fs.fdatasyncSync(file);
      }
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      answer = { error: { code, message } };
    }
    numbers[1] = performance.now() - startedMs;
    parentPort?.postMessage(answer);
  }
}
