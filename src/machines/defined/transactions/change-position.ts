// The two numbers that a transactional machine stores beside its state. A snapshot has them exactly
// if its version is transactional, as two big-endian doubles.
import { frameError } from '../../../lib/bytes.ts';

const BYTES = 16;

export class ChangePosition {
  readonly heapBytes: number = 0;
  /** The last log entry that has changed the machine. The next change set must name it as base. */
  head: number;
  /** The highest `context.index` that a step has been given. */
  lastStep: number;

  constructor(head: number, lastStep: number) {
    this.head = head;
    this.lastStep = lastStep;
  }

  /** Throws ERR_FRAME. */
  static read(block: Buffer): ChangePosition {
    if (block.length !== BYTES) throw frameError('the position of a defined machine is malformed');
    return new ChangePosition(block.readDoubleBE(0), block.readDoubleBE(8));
  }

  get digest(): string {
    return `${this.head}-${this.lastStep}`;
  }

  view(): Iterable<Uint8Array> {
    const block = Buffer.alloc(BYTES);
    block.writeDoubleBE(this.head, 0);
    block.writeDoubleBE(this.lastStep, 8);
    return [block];
  }
}
