// What a transactional machine stores beside its state. A snapshot has that exactly if its version
// is transactional: two big-endian doubles, and then any declarations as UTF-8.
import { createHash } from 'node:crypto';
import { frameError } from '../../lib/bytes.ts';

const BYTES = 16;

export class ChangePosition {
  readonly heapBytes: number = 0;
  /** The last log entry that has changed the machine. The next change set must name it as base. */
  head: number;
  /** The highest `context.index` that a step has been given. */
  lastStep: number;
  /** The text of `../additions/index-declarations.ts`, from version 16 of the keys on. */
  declarations: string | undefined;

  constructor(head: number, lastStep: number, declarations?: string) {
    this.declarations = declarations;
    this.head = head;
    this.lastStep = lastStep;
  }

  /** Throws ERR_FRAME. */
  static read(block: Buffer): ChangePosition {
    if (block.length < BYTES) throw frameError('the position of a defined machine is malformed');
    const declarations = block.toString('utf8', BYTES) || undefined;
    return new ChangePosition(block.readDoubleBE(0), block.readDoubleBE(8), declarations);
  }

  get digest(): string {
    const numbers = `${this.head}-${this.lastStep}`;
    if (this.declarations === undefined) return numbers;
    return `${numbers}-${createHash('sha256').update(this.declarations).digest('hex').slice(0, 8)}`;
  }

  view(): Iterable<Uint8Array> {
    const block = Buffer.alloc(BYTES);
    block.writeDoubleBE(this.head, 0);
    block.writeDoubleBE(this.lastStep, 8);
    return [Buffer.concat([block, Buffer.from(this.declarations ?? '')])];
  }
}
