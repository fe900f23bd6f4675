// The memory of answers to long polls that have not been sent yet. One long change wakes all polls
// at once, and each answer is a copy. A poll that finds no room is answered without news.
import { pause } from '../../host/index.ts';
import type { Principal } from '../access/tokens.ts';
import { RequestBudget, type Reservation } from '../common/index.ts';
import type { ApiParts } from '../exchange.ts';

/** A poll looks for room this often before it is answered without news. */
const ROOM_LOOKS = 10;
const ROOM_PAUSE_MS = 25;

export class UnsentAnswers {
  readonly #parts: Pick<ApiParts, 'clock' | 'closing'>;
  readonly #budget = new RequestBudget();
  /** By token. */
  readonly #reservations = new Map<string | undefined, Reservation>();

  constructor(parts: Pick<ApiParts, 'clock' | 'closing'>) {
    this.#parts = parts;
  }

  of({ name }: Principal): Reservation {
    const unsent = this.#reservations.get(name) ?? this.#budget.open(name ?? 'this machine');
    this.#reservations.set(name, unsent);
    return unsent;
  }

  /** Use the room in the same turn in which this has returned false, before others take it. */
  mustPause(principal: Principal, looks: number): boolean {
    return looks < ROOM_LOOKS && !this.of(principal).hasRoom();
  }

  pause(): Promise<void> {
    return pause(this.#parts.clock, ROOM_PAUSE_MS, this.#parts.closing);
  }
}
