export { absentIn } from './absent.ts';
export { type Checkpoint, isSameCheckpoint, type Scan } from './checkpoint.ts';
export { collect, hasChanges, isNothing, revisionAfter } from './collect.ts';
export { isComparing } from './comparing.ts';
export {
  contextOf,
  type DeadLetter,
  type DeadLetterReason,
  encodeHead,
  encodeLetter,
  FIRST_PART_KEY,
  idOfPart,
  keyOfLetter,
  keyOfPart,
  type LetterHead,
} from './dead-letter.ts';
export { digestsBehind } from './digests.ts';
export type { StreamEffect, StreamEvent } from './events.ts';
export { createStream, MAX_RETRY_AFTER_MS, type Phase, type Stream, step } from './flow.ts';
export { isOvertaken, withLaterKnowledge } from './header-order.ts';
export {
  type Deletion,
  judgeKey,
  type KeyView,
  type Reach,
  wasDeleted,
} from './judge-key.ts';
export { joinKnowledge, type Knowledge } from './knowledge.ts';
export type {
  BatchLimits,
  Compare,
  CompareRequest,
  CompareResult,
  Digests,
  Find,
  Handshake,
  MoreCells,
  RequestBody,
  SiteHeader,
  SyncRequest,
  SyncResponse,
  VersionBatch,
} from './messages.ts';
export {
  addMark,
  encodeRecord,
  keyOfPeer,
  METADATA_NAMESPACE,
  type PeerRecord,
} from './peer-record.ts';
export { MAX_PREFIXES, MAX_READER_BYTES, matcherOf } from './prefixes.ts';
export { readRequest, readResponse } from './read-message.ts';
export { readPage } from './read-page.ts';
export { isFromLostHistory, recognise, restoredAt } from './recognise.ts';
export { MAX_BATCH_VERSIONS } from './room.ts';
export {
  commonPlan,
  decodePlan,
  encodePlan,
  idOfPlan,
  type SketchPlan,
} from './sketch-plan.ts';
export { SketchedKeys } from './sketched-keys.ts';
export type { Lag, SyncStrategy } from './strategy.ts';
export { SyncMetadata } from './sync-metadata.ts';
export {
  isEnded,
  type SyncTaskState,
  type TaskCall,
  taskAfterCall,
  taskAfterNews,
} from './task-state.ts';
