// Every exported metric of a node, with its help text. The names are derived from those in the
// snapshot. Users' dashboards depend on them, so they never change.
import type {
  ClusterHealth,
  MetricsCounters,
  MetricsGauges,
  MetricsHistograms,
  PeerMetrics,
  ProcessResources,
} from '../node/index.ts';

export type MetricRow<Part> = readonly [key: keyof Part & string, help: string];

export const COUNTERS: readonly MetricRow<MetricsCounters>[] = [
  ['preVotesBegun', 'Rounds of pre-votes that this member started'],
  ['electionsBegun', 'Terms in which this member was a candidate'],
  ['electionsWon', 'Elections that this member won'],
  ['electionsLost', 'Elections that this member lost to another member, or gave up'],
  ['leadershipsLost', 'How often this member lost leadership'],
  ['leaderChanges', 'How often this member learned of a new leader, or of a leader in a new term'],
  ['unplannedLeaderChanges', 'Leader changes that no planned transfer caused, as a voter saw them'],
  ['termChanges', 'How often the term of this member rose'],
  ['appendedEntries', "Entries added to this member's log"],
  ['appendedBytes', "Size of the entries added to this member's log"],
  [
    'replicatedEntries',
    'Entries that followers have acknowledged to this leader, counted for each follower',
  ],
  [
    'replicatedBytes',
    'Size of the entries that followers have acknowledged, counted for each follower',
  ],
  ['committedEntries', 'Entries that this member knows to be committed'],
  ['committedBytes', 'Size of the entries known to be committed'],
  ['appliedEntries', 'Entries applied by the state machine, or by the library itself'],
  ['appliedBytes', 'Size of the applied entries'],
  ['applyFailures', 'Exceptions thrown by the state machine; the node stops at the first'],
  ['divergences', 'How often the state machine was found to have diverged'],
  ['appendsSent', 'Append messages with entries that this leader sent'],
  [
    'appendsSentAgain',
    'Append messages that repeat entries sent to the same follower in the same term',
  ],
  [
    'appendRejectsSent',
    'Append messages that this member refused because they did not fit its log',
  ],
  ['appendRejectsReceived', 'Append messages from this leader that a follower refused'],
  ['proposalsBegun', 'Commands proposed at this member; each attempt of a session counts'],
  ['proposalsAnswered', 'Proposals that were committed, applied and answered'],
  ['proposalsFailed', 'Proposals that failed, by the code of the error'],
  ['forwardsSent', 'Proposals that this member forwarded to the leader'],
  ['forwardsReceived', 'Proposals that other members forwarded to this leader'],
  ['forwardsTaken', 'Forwarded proposals that were not duplicates'],
  ['readsBegun', 'Reads, by the requested consistency'],
  ['readsAnswered', 'Answered reads, by what the answer is based on'],
  ['readsFailed', 'Failed reads, by the code of the error; other for exceptions of the machine'],
  ['deadlineAborts', 'Proposals and reads that were aborted because their deadline had passed'],
  ['sentFrames', 'Frames handed to the transport'],
  ['sentBytes', 'Size of the frames handed to the transport'],
  ['refusedFrames', 'Frames that the transport dropped at once'],
  ['receivedFrames', 'Frames received from the transport'],
  ['receivedBytes', 'Size of the frames received from the transport'],
  ['badFrames', 'Received frames that did not decode, or belong to another cluster'],
  ['staleFrames', "Received frames from before the sender's store was last opened"],
  ['turns', 'Turns of the event loop; one turn handles everything that arrived since the last'],
  ['storeWrites', 'Writes of the log store that were started'],
  ['storeWrittenEntries', 'Entries in the writes of the log store'],
  ['storeWrittenBytes', 'Size of the entries in the writes of the log store'],
  ['storeFailures', 'Failed reads and writes of the log store; the node stops at the first'],
  ['storeDamages', 'Times that the log or a snapshot was found damaged, and was replaced'],
  ['scrubs', 'Times that the log and the snapshot were read again to look for damage'],
  ['snapshotsTaken', "Snapshots of this member's own machine that are durable"],
  ['snapshotsReceived', 'Snapshots received from a leader that are durable here'],
  ['snapshotsRefused', 'Received snapshots that were damaged, and were removed'],
  ['restores', 'How often the machine was restored from a snapshot, restarts included'],
  ['snapshotSentBytes', 'Snapshot data sent to followers; repeated data counts again'],
  ['snapshotStoredBytes', 'Snapshot data received from leaders and stored here'],
];

export const GAUGES: readonly MetricRow<MetricsGauges>[] = [
  ['uptimeMs', 'Time since the node was opened'],
  ['term', 'Current term of this member'],
  ['firstIndex', 'First entry in the log'],
  ['lastIndex', 'Last entry in the log'],
  ['durableIndex', 'Last entry that is durable on this member'],
  ['commitIndex', 'Last entry that is known to be committed'],
  ['appliedIndex', 'Last entry that was applied'],
  ['uncommittedBytes', 'Entries in the log that are not known to be committed'],
  ['unappliedBytes', 'Committed entries that were not applied yet'],
  ['snapshotIndex', 'Last entry covered by the latest snapshot; 0 if there is none'],
  ['snapshotBytes', 'Size of the latest snapshot'],
  ['waitingProposals', 'Proposals waiting to enter a log, here or at the leader'],
  ['waitingReads', 'Reads waiting for the leader or for the machine'],
  ['openSessions', 'Open sessions, as far as this member has applied the log'],
  ['voters', 'Voters in the effective membership; during a joint change, the new ones'],
  ['learners', 'Learners in the effective membership'],
  ['membersIndex', 'Entry that holds the effective membership'],
  ['machineVersion', 'Active machine version on this member'],
  ['writingMs', 'How long the current write has taken so far; 0 if there is none'],
  ['applyingMs', 'How long the machine has been busy with its current batch; 0 if it is idle'],
  ['stuckMs', 'How long a stuck member has applied no entry; 0 while it is not stuck'],
  ['freeBytes', 'Free space of the log store; undefined if the store does not report it'],
  [
    'lastSyncMs',
    'How long the last write took to become durable; undefined if the store does not report it',
  ],
  ['quotaUsedBytes', 'Size of the state, as its fullest quota counts it; undefined without quotas'],
  ['quotaLimitBytes', 'Size at which that quota makes a leader refuse writes'],
];

export const PEERS: readonly MetricRow<PeerMetrics>[] = [
  ['matchIndex', 'Last entry that is known to be durable on the follower'],
  ['lagEntries', "Entries of the leader's log that the follower does not have"],
  [
    'lagBytes',
    'Size of the entries that the follower does not have, as far as they are still in the log',
  ],
  ['inFlightAppends', 'Append messages in flight'],
  ['inFlightBytes', 'Size of the entries in append messages in flight'],
  ['snapshotBytes', 'Size of the snapshot that is being sent to the follower; 0 if there is none'],
  ['snapshotStoredBytes', 'Bytes of the snapshot being sent that the follower has stored'],
  ['silentMs', 'Time since the follower was last heard from'],
  ['clockOffsetMs', "How far the follower's wall clock is ahead of the leader's; 0 if unknown"],
  ['leaseWaitMs', "Time for which the follower's read leases have delayed this leader's commits"],
  [
    'replicationMs',
    'Time from an append to its acknowledgement; repeated appends are not measured',
  ],
];

export const HISTOGRAMS: readonly MetricRow<MetricsHistograms>[] = [
  ['electionMs', 'From the start of a campaign until this member led, over all attempts in a row'],
  ['leaderlessMs', 'Time during which this member knew no leader'],
  ['commitMs', 'From when this leader appended a batch of entries until it was committed'],
  [
    'replicationMs',
    'From an append to its acknowledgement, for all followers; repeats are not measured',
  ],
  ['storeWriteMs', 'Time of a write until it was durable'],
  ['applyMs', 'Time of a batch, from when the machine was free for it until it was applied'],
  ['applyEntries', 'Entries in a batch that is applied'],
  ['proposeMs', 'From a proposal to its result, for the first proposal of each turn'],
  ['readMs', 'From a read to its result, for the first read of each turn'],
  ['turnLatenessMs', 'How late a turn of the event loop began'],
];

export const CLUSTER: readonly MetricRow<ClusterHealth>[] = [
  ['hasLeader', 'A leader is known, and was heard from within the shortest election timeout'],
  ['voters', 'Current voters; during a joint change, old and new ones, each counted once'],
  [
    'votersHeard',
    'Voters that the leader has heard from lately, itself included; undefined on other members',
  ],
  ['votersInSync', 'Voters heard from lately that hold every committed entry'],
  ['canCommit', 'The cluster can accept writes'],
  [
    'faultTolerance',
    'How many more voters may fail, whichever they are, before the leader can no longer commit',
  ],
];

export const PROCESS: readonly MetricRow<ProcessResources>[] = [
  ['residentBytes', 'Resident memory'],
  ['heapUsedBytes', 'Used part of the JavaScript heap'],
  ['heapTotalBytes', 'Size of the JavaScript heap'],
  ['externalBytes', 'Memory outside the heap that belongs to objects in it, such as buffers'],
  ['cpuUserMs', 'User CPU time of the process since its start'],
  ['cpuSystemMs', 'System CPU time of the process since its start'],
];
