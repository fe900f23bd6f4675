// The channels of `node:diagnostics_channel` that a node publishes to, and their messages. A
// message is made only if the channel has subscribers. They are called at once, in the middle of
// the node's work; an error that they throw becomes an uncaught exception of the process.
import { type Channel, channel } from 'node:diagnostics_channel';
import type { EventEmitter } from 'eventemitter3';
import type { Lane, MemberId } from '../../contracts/index.ts';
import type { NodeEvents } from './events.ts';

/**
 * The node that publishes the message: one process may run many.
 *
 * @category Tracing
 */
export interface MessageOrigin {
  /** Name of the cluster. */
  readonly cluster: string;
  readonly member: MemberId;
}

/**
 * The same event as the node's listeners get, at the same time.
 *
 * @category Tracing
 */
export interface EventMessage<E extends keyof NodeEvents> extends MessageOrigin {
  readonly event: EventEmitter.EventArgs<NodeEvents, E>[0];
}

/**
 * The state machine has applied a run of entries.
 *
 * @category Tracing
 */
export interface ApplyMessage extends MessageOrigin {
  /** Index of the last entry. */
  readonly upTo: number;
  readonly entries: number;
  /** Time since the entries could be applied and the state machine was free, in ms. */
  readonly tookMs: number;
}

/**
 * A write to the log store is durable.
 *
 * @category Tracing
 */
export interface StoreWriteMessage extends MessageOrigin {
  readonly entries: number;
  readonly bytes: number;
  readonly tookMs: number;
}

/**
 * The transport was given a frame to send.
 *
 * @category Tracing
 */
export interface SendMessage extends MessageOrigin {
  readonly to: MemberId;
  readonly lane: Lane;
  readonly bytes: number;
  /** False when the transport dropped the frame at once. */
  readonly accepted: boolean;
}

/**
 * The transport has delivered a frame. It is not decoded yet.
 *
 * @category Tracing
 */
export interface ReceiveMessage extends MessageOrigin {
  readonly from: MemberId;
  readonly bytes: number;
}

/**
 * Messages by channel: use `subscribe(name, (message) => …)` from `node:diagnostics_channel`.
 *
 * @category Tracing
 */
export interface ChannelMessages {
  'coxswain:role': EventMessage<'role'>;
  'coxswain:leader': EventMessage<'leader'>;
  'coxswain:members': EventMessage<'members'>;
  'coxswain:commit': EventMessage<'committed'>;
  'coxswain:fault': EventMessage<'fault'>;
  'coxswain:closed': EventMessage<'closed'>;
  'coxswain:snapshot': EventMessage<'snapshot'>;
  'coxswain:stall': EventMessage<'stall'>;
  'coxswain:divergence': EventMessage<'divergence'>;
  'coxswain:apply': ApplyMessage;
  'coxswain:store-write': StoreWriteMessage;
  'coxswain:send': SendMessage;
  'coxswain:receive': ReceiveMessage;
}

const named = (name: keyof ChannelMessages): Channel => channel(name);

/** The compiler checks that each event has a channel. */
const eventChannels: Readonly<Record<keyof NodeEvents, Channel>> = {
  role: named('coxswain:role'),
  leader: named('coxswain:leader'),
  members: named('coxswain:members'),
  committed: named('coxswain:commit'),
  snapshot: named('coxswain:snapshot'),
  stall: named('coxswain:stall'),
  divergence: named('coxswain:divergence'),
  fault: named('coxswain:fault'),
  closed: named('coxswain:closed'),
};

const applyChannel = named('coxswain:apply');
const storeWriteChannel = named('coxswain:store-write');
const sendChannel = named('coxswain:send');
const receiveChannel = named('coxswain:receive');

/** Makes the messages. Called only for channels with subscribers. */
export const messages: {
  event(origin: MessageOrigin, event: unknown): object;
  apply(origin: MessageOrigin, upTo: number, entries: number, tookMs: number): ApplyMessage;
  storeWrite(origin: MessageOrigin, entries: number, bytes: number, tookMs: number): object;
  send(origin: MessageOrigin, to: MemberId, lane: Lane, bytes: number, accepted: boolean): object;
  receive(origin: MessageOrigin, from: MemberId, bytes: number): ReceiveMessage;
} = {
  event: (origin, event) => ({ ...origin, event }),
  apply: (origin, upTo, entries, tookMs) => ({ ...origin, upTo, entries, tookMs }),
  storeWrite: (origin, entries, bytes, tookMs): StoreWriteMessage => {
    return { ...origin, entries, bytes, tookMs };
  },
  send: (origin, to, lane, bytes, accepted): SendMessage => {
    return { ...origin, to, lane, bytes, accepted };
  },
  receive: (origin, from, bytes) => ({ ...origin, from, bytes }),
};

export function publishEvent(origin: MessageOrigin, name: keyof NodeEvents, event: unknown): void {
  const to = eventChannels[name];
  if (to.hasSubscribers) to.publish(messages.event(origin, event));
}

export function publishApply(
  origin: MessageOrigin,
  upTo: number,
  entries: number,
  tookMs: number,
): void {
  if (!applyChannel.hasSubscribers) return;
  applyChannel.publish(messages.apply(origin, upTo, entries, tookMs));
}

export function publishStoreWrite(
  origin: MessageOrigin,
  entries: number,
  bytes: number,
  tookMs: number,
): void {
  if (!storeWriteChannel.hasSubscribers) return;
  storeWriteChannel.publish(messages.storeWrite(origin, entries, bytes, tookMs));
}

export function publishSend(
  origin: MessageOrigin,
  to: MemberId,
  lane: Lane,
  bytes: number,
  accepted: boolean,
): void {
  if (!sendChannel.hasSubscribers) return;
  sendChannel.publish(messages.send(origin, to, lane, bytes, accepted));
}

export function publishReceive(origin: MessageOrigin, from: MemberId, bytes: number): void {
  if (!receiveChannel.hasSubscribers) return;
  receiveChannel.publish(messages.receive(origin, from, bytes));
}
