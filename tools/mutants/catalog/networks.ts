// Bugs on narrow links, with slow DNS and with far members.
import { forProfile, fromRows, type Mutant } from '../mutant.ts';

const SOURCE = 'docs/guide/production.md';

export const NETWORKS: readonly Mutant[] = [
  ...fromRows(SOURCE, [
    [
      'arrival-confirms-a-read',
      'arriving bytes count as the answer to a round of heartbeats',
      'src/raft/slow-links.ts',
      'noteContact(state, from);',
      'leading.progress.get(from).heardRound = leading.round;\n  noteContact(state, from);',
    ],
    [
      'arrival-extends-the-lease',
      'arriving bytes count as a promise to vote for nobody',
      'src/raft/slow-links.ts',
      'noteContact(state, from);',
      'leading.progress.get(from).promisedUntilMs = now + 1000;\n  noteContact(state, from);',
    ],
    [
      'arrival-from-anybody',
      'bytes from any member keep a follower from campaigning',
      'src/raft/slow-links.ts',
      ' || leader !== from',
      '',
    ],
    [
      'forwards-are-no-contact',
      'a leader steps down while the answers wait behind forwarded commands',
      'src/node/peers/inbox.ts',
      '!isAnswerLate(state, from)',
      'true',
    ],
    [
      'short-frames-are-reported',
      'a stream of short frames counts as one long frame',
      'src/tcp/connection.ts',
      '    this.#partMs = undefined;\n',
      '',
    ],
    [
      'resends-without-asking',
      'long entries that are only late are sent again',
      'src/raft/replication.ts',
      '  if (askIfLost(state, from, progress, next)) return;\n',
      '',
    ],
    [
      'farthest-member-succeeds',
      'the successor is the voter that answers last',
      'src/raft/transfer.ts',
      '(one.heardRoundMs ?? 0) <',
      '(one.heardRoundMs ?? 0) >',
    ],
    [
      'window-ignores-the-receiver',
      'a member of 0.6.0 is sent more chunks than it accepts',
      'src/raft/snapshot-sending.ts',
      'sending.roomBytes ?? 0',
      'sending.roomBytes ?? Infinity',
    ],
    [
      'own-window-is-widened',
      'a window for snapshots that the user has set grows',
      'src/node/options/snapshot-settings.ts',
      'settings.maxInflightBytes ?? 0',
      'settings.maxInflightBytes',
    ],
    [
      'lookup-for-each-attempt',
      'each attempt adds a DNS lookup to the queue',
      'src/host/shared-lookups.ts',
      'this.#pending.get(key) ?? ',
      '',
    ],
    [
      'healthy-dns-is-cached',
      'a timely answer is used again, although the member may have moved',
      'src/host/shared-lookups.ts',
      '>= LATE_MS',
      '>= 0',
    ],
    [
      'calls-to-unproven-urls',
      'a worker calls learned URLs that have never answered',
      'src/client/cluster-link.ts',
      '!this.#unproven.has(each)',
      'true',
    ],
    [
      'upload-counts-as-silence',
      'behind a proxy, a long request gets no more time than a short one',
      'src/client/endpoint.ts',
      'silentMs + Math.ceil(uploadMs)',
      'silentMs',
    ],
    [
      'ready-without-the-voters',
      'a restarted member is ready although it reaches only the leader',
      'src/cluster/membership/reconnect-watch.ts',
      'this.#isWatching = true;',
      '',
    ],
    [
      'dead-voter-delays-readiness',
      'a restarted member waits for a voter that nobody reaches',
      'src/cluster/membership/reconnect-watch.ts',
      ' && running.includes(id)',
      '',
    ],
    [
      'preference-without-backoff',
      'a member that is sick whenever it leads gets the leadership every 10 s',
      'src/cluster/membership/leader-preference.ts',
      ' * 4 ** this.#attemptsMs.length',
      '',
    ],
    [
      'preference-undoes-the-operator',
      'a transfer on request is taken back',
      'src/cluster/membership/leader-preference.ts',
      ' || isChosen',
      '',
    ],
    [
      'other-authority-hides-the-expiry',
      'an authority on which no certificate depends hides the expiry of the real one',
      'src/cluster/member/certificate-watch.ts',
      'own.verify(publicKey)',
      'true',
    ],
  ]),
  ...forProfile(
    'links',
    fromRows(SOURCE, [
      [
        'leader-is-not-told-of-arrivals',
        'a leader steps down while its followers receive a long entry',
        'src/raft/slow-links.ts',
        "  send(state, from, { type: 'append-ack', term, stream: 0, match: 0 });\n",
        '',
      ],
    ]),
  ),
  ...forProfile(
    'regions',
    fromRows(SOURCE, [
      [
        'preferred-leaders-take-turns',
        'a preferred leader gives way to another preferred member',
        'src/cluster/membership/leader-preference.ts',
        'if (!isPreferred) await',
        'await',
      ],
    ]),
  ),
];
