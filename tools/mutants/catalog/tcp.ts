// Bugs in how members reach each other: strangers let in, the dead not missed, no bounds.
import type { Mutant } from '../mutant.ts';

const CALL = 'src/tcp/call.ts';
const CALLS = 'src/tcp/calls.ts';
const CERTIFICATES = 'src/tcp/certificates.ts';
const CONNECTION = 'src/tcp/connection.ts';
const GATE = 'src/tcp/gate.ts';
const LANES = 'src/tcp/lanes.ts';
const LINK = 'src/tcp/link.ts';
const READER = 'src/encoding/framing/message-reader.ts';
const SECRET = 'src/tcp/shared-secret.ts';

export const TCP: readonly Mutant[] = [
  {
    name: 'frame-before-hello',
    bug: 'a frame is taken from a caller that has not said yet who it is',
    source: 'NATS GHSA-38x3-76xf-cq45, 2026',
    edits: [
      {
        file: CONNECTION,
        find: "kind === KINDS.frame && (state === 'open' || state === 'ending')",
        replace: 'kind === KINDS.frame',
      },
    ],
  },
  {
    name: 'certificate-of-another-member',
    bug: 'a certificate of the right authority speaks for every member, whomever it names',
    source: 'Consul CVE-2021-37219, Nomad CVE-2021-37218',
    edits: [
      {
        file: CERTIFICATES,
        find: 'wildcards: false }) === id',
        replace: 'wildcards: false }) !== null',
      },
    ],
  },
  {
    name: 'certificate-of-any-authority',
    bug: 'a certificate that names the member is taken from whichever authority it is',
    source: 'Consul CVE-2019-9764',
    edits: [{ file: CERTIFICATES, find: '!socket.authorized || ', replace: '' }],
  },
  {
    name: 'empty-authority-is-everybody',
    bug: 'without a certificate of its own authority a member trusts those of the system',
    source: 'Consul CVE-2019-9764',
    edits: [{ file: CERTIFICATES, find: 'ca: [ca].flat()', replace: 'ca: ca as string' }],
  },
  {
    name: 'certificate-instead-of-the-secret',
    bug: 'whoever is called needs no secret when it shows a certificate of a public authority',
    source: 'RFC 8446 §2.2',
    edits: [
      {
        file: SECRET,
        find: "() => lost('the other side does not know the secret')",
        replace: '() => undefined',
      },
    ],
  },
  {
    name: 'member-of-another-cluster',
    bug: 'nobody looks at the cluster of whoever calls',
    source: 'etcd 3.5: rafthttp checks it at each request',
    edits: [{ file: CALL, find: '!isSameCluster(clusterId, self.clusterId)', replace: 'false' }],
  },
  {
    name: 'wrong-number',
    bug: 'a member answers for another one that was called at its address',
    source: 'etcd 3.5: rafthttp checks it at each request',
    edits: [{ file: CALL, find: 'if (to !== self.id)', replace: 'if (false)' }],
  },
  {
    name: 'silence-goes-unnoticed',
    bug: 'a peer that has lost its power is waited for as long as TCP has patience',
    source: 'RFC 1122 §4.2.3.6',
    edits: [
      {
        file: CONNECTION,
        find: '    if (this.#silentMs() >= silenceMs) {\n',
        replace: '    if (false) {\n',
      },
    ],
  },
  {
    name: 'silence-in-spite-of-answers',
    bug: 'what a peer says does not put off the moment at which it counts as gone',
    source: 'RFC 1122 §4.2.3.6',
    edits: [
      { file: CONNECTION, find: '    this.#heardMs = this.#settings.clock.now();\n', replace: '' },
    ],
  },
  {
    name: 'signs-without-end',
    bug: 'a peer that asks for signs of life and reads none of them fills the memory',
    source: 'CVE-2019-9512',
    edits: [
      {
        file: CONNECTION,
        find: 'if (!this.#socket.writableNeedDrain) this.#say(kind)',
        replace: 'this.#say(kind)',
      },
    ],
  },
  {
    name: 'both-end-a-connection',
    bug: 'of two that call each other at once both end the call that came first to them',
    source: 'RFC 4271 §6.8',
    edits: [{ file: LINK, find: 'if (this.#decides) for', replace: 'for' }],
  },
  {
    name: 'nobody-ends-a-connection',
    bug: 'two that call each other at once keep both connections',
    source: 'RFC 4271 §6.8',
    edits: [{ file: LINK, find: 'if (this.#decides) for', replace: 'if (false) for' }],
  },
  {
    name: 'greeting-of-any-length',
    bug: 'a caller that is nobody yet has as much room as a member',
    source: 'Consul CVE-2020-7219',
    edits: [
      {
        file: CONNECTION,
        find: 'new MessageReader(MAX_HANDSHAKE_BYTES)',
        replace: 'new MessageReader(2 ** 23)',
      },
    ],
  },
  {
    name: 'greeting-without-a-limit',
    bug: 'a caller may take as long as it likes to say who it is',
    source: 'Consul CVE-2020-7219',
    edits: [{ file: CALLS, find: '() => attempt.failed(late)', replace: '() => undefined' }],
  },
  {
    name: 'callers-without-number',
    bug: 'those that have called and said nothing are not counted',
    source: 'Consul CVE-2020-7219, Nomad CVE-2020-7218',
    edits: [{ file: GATE, find: 'this.#pending >= maxPending || ', replace: '' }],
  },
  {
    name: 'length-believed',
    bug: 'a message is given as much room as it announces',
    source: 'NATS CVE-2026-27889',
    edits: [{ file: READER, find: 'Math.min(total, 2 * needed)', replace: 'total' }],
  },
  {
    name: 'length-unchecked',
    bug: 'a message may be longer than what this side takes',
    source: 'NATS CVE-2026-27889',
    edits: [{ file: READER, find: 'length - 1 > this.maxBytes', replace: 'false' }],
  },
  {
    name: 'queue-without-a-bound',
    bug: 'whatever is sent to a peer that does not read is kept',
    source: 'cockroach#90314',
    edits: [{ file: LANES, find: ' && bytes > this.#maxBytes', replace: ' && false' }],
  },
  {
    name: 'heartbeat-behind-a-batch',
    bug: 'a heartbeat waits until all entries before it are sent',
    source: 'etcd 3.5: rafthttp has a stream of its own for appends',
    edits: [
      {
        file: LANES,
        find: "['control', 'entries', 'bulk']",
        replace: "['bulk', 'entries', 'control']",
      },
    ],
  },
];
