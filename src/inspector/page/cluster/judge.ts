// The verdict: one sentence about the cluster, and what to do. It is red only while writes wait.
import { list, span } from '../format.ts';
import { reasonText } from './reasons.ts';
import { isGone, type MemberState, type PageClusterView } from './view.ts';

export interface PageVerdict {
  /** Red, amber, green, or grey if the state is unknown. */
  readonly level: 'bad' | 'warn' | 'good' | 'unknown';
  /** It has no rapidly changing numbers, so that screen readers can announce it. */
  readonly title: string;
  readonly text: string;
  /** The recommended action, if there is one. */
  readonly todo?: string | undefined;
}

/** A smaller lag is normal in a busy cluster: those entries are in flight. */
const BEHIND_ENTRIES = 1000;
/** A longer time without a leader is no longer an ordinary election. */
const LONG_MS = 10_000;

export function judge(view: PageClusterView): PageVerdict {
  if (!view.members.some(({ isHeard }) => isHeard)) {
    if (view.isConnecting) return { level: 'unknown', title: 'Connecting…', text: '' };
    return {
      level: 'unknown',
      title: 'No data',
      text: 'This page reaches no member. That says nothing about the cluster.',
      todo: 'Check whether this browser can reach the servers.',
    };
  }
  return view.canCommit ? judgeWriting(view) : judgeBlocked(view);
}

function judgeBlocked({ blockedSinceMs, leading, members, nowMs }: PageClusterView): PageVerdict {
  const voters = members.filter(({ isVoter }) => isVoter);
  const need = Math.floor(voters.length / 2) + 1;
  const gone = voters.filter(isGone);
  const hidden = voters.filter(({ state }) => state === 'unknown');
  const up = voters.length - gone.length - hidden.length;
  const forMs = nowMs - blockedSinceMs;
  const since = Number.isFinite(forMs) ? ` for ${span(Math.max(0, forMs))}` : '';
  const are = (number: number): string => (number === 1 ? 'is' : 'are');
  const state = hidden.length > 0 ? 'known to be up' : 'up';
  const isUp = `${are(up)} ${state}`;
  const counts = `${up} of ${voters.length} voters ${isUp}; ${need} ${are(need)} needed.`;
  if (leading !== undefined && (leading.health.votersHeard ?? 0) >= need) {
    const text = 'Writes resume once it has confirmed the log with the others.';
    return { level: 'warn', title: `${leading.member} was just elected`, text };
  }
  const title =
    leading === undefined ? 'No leader' : `${leading.member} leads, but cannot reach a majority`;
  const text = `Writes have waited${since}. ${counts}`;
  if (up < need && up + hidden.length >= need) {
    const ids = list(hidden.map(({ id }) => id));
    const todo = `This page does not know whether ${ids} can be reached. Check there, too.`;
    return { level: 'bad', title, text, todo };
  }
  if (up < need) {
    const missing = need - up;
    const ids = list(gone.map(({ id }) => id));
    const start = missing === gone.length ? ids : `${missing} of ${ids}`;
    const isBlind = gone.some(({ isExpected }) => !isExpected);
    const doubt = isBlind ? ' They may have another leader: this page cannot reach them.' : '';
    const todo = `Start ${start}, or restore the network between the members.${doubt}`;
    return { level: 'bad', title, text, todo };
  }
  // Members that have only just started have had no time for an election.
  const isLong =
    forMs >= LONG_MS && members.some(({ sample }) => (sample?.uptimeMs ?? 0) >= LONG_MS);
  const orStart = gone.length === 0 ? '' : `, or start ${list(gone.map(({ id }) => id))}`;
  const todo = isLong
    ? `The voters do not agree on a leader. Check the network between them${orStart}.`
    : 'An election is in progress.';
  return { level: 'bad', title, text, todo };
}

function judgeWriting(view: PageClusterView): PageVerdict {
  const led = `${view.leader} leads in term ${view.term}`;
  const unconfirmed = unconfirmedOf(view);
  const spare = unconfirmed.length > 0 ? '' : spareOf(view);
  const inState = (...states: readonly MemberState[]) => {
    return view.members.filter(({ state }) => states.includes(state)).map(({ id }) => id);
  };
  if (inState('silent').includes(view.leader ?? '')) {
    return {
      level: 'warn',
      title: `${view.leader}, the leader, is silent`,
      text: 'If it has crashed, the others elect a new leader after the election timeout.',
    };
  }
  const lost = [
    say(inState('down'), 'is down', 'are down'),
    say(inState('stopped'), 'was stopped', 'were stopped'),
    say(inState('silent'), 'is silent', 'are silent'),
    say(inState('cut-off', 'old-leader'), 'runs, but is cut off', 'run, but are cut off'),
  ].filter((words) => words !== '');
  if (lost.length > 0) {
    const heard = view.leading?.health.votersHeard;
    const total = view.members.filter(({ isVoter }) => isVoter).length;
    const withVoters =
      heard === undefined || spare === '' ? '' : `, with ${heard} of ${total} voters`;
    const text = `${led}, and writes continue${withVoters}. ${spare}`;
    return { level: 'warn', title: lost.join('; '), text, todo: adviceFor(view) };
  }
  const behind = view.members.filter((each) => (each.behind ?? 0) > BEHIND_ENTRIES);
  if (behind.length > 0) {
    const ids = behind.map(({ id }) => id);
    const title = say(ids, 'is catching up', 'are catching up');
    return { level: 'warn', title, text: `${led}, and writes continue. ${spare}` };
  }
  if (unconfirmed.length > 0) {
    const title = `${view.leader} does not know the state of ${list(unconfirmed)} yet`;
    return { level: 'unknown', title, text: `${led}, and writes continue.` };
  }
  const ill = view.members.find(({ isHeard, sample }) => isHeard && sample?.health.reasons.length);
  if (ill !== undefined) {
    const reasons = (ill.sample?.health.reasons ?? []).map(reasonText);
    const title = `${ill.id} ${list(reasons)}`;
    return { level: 'warn', title, text: `${led}, and writes continue. ${spare}` };
  }
  const upgrade = judgeUpgrade(view, `${led}, and writes continue. ${spare}`);
  if (upgrade !== undefined) return upgrade;
  const hidden = inState('unreachable');
  if (hidden.length > 0) {
    const title = `${list(hidden)} cannot be reached from here`;
    const them = hidden.length > 1 ? 'them' : 'it';
    const text = `${led} and reaches ${them}, so only this browser is affected. ${spare}`;
    return { level: 'good', title, text };
  }
  if (view.leading === undefined) return judgeFromFollowers(view, `${led}. ${spare}`);
  return { level: 'good', title: 'Healthy', text: `${led}. ${spare}` };
}

/** A new leader counts every member as heard, until its election timeout has passed. */
function unconfirmedOf({ leading }: PageClusterView): readonly string[] {
  const { electionTimeoutMs = 0, peers = [] } = leading ?? {};
  return peers
    .filter(({ match, silentMs }) => match === undefined && silentMs <= electionTimeoutMs)
    .map(({ id }) => id);
}

function judgeUpgrade({ members }: PageClusterView, text: string): PageVerdict | undefined {
  const all = members.flatMap(({ isHeard, sample }) => (isHeard && sample?.waitingVersions) || []);
  const waiting = all.find(({ lacking }) => lacking.length > 0);
  if (waiting !== undefined) {
    const ids = list(waiting.lacking);
    const title = `Version ${waiting.version} of the machine ${waiting.machine} waits for ${ids}`;
    return { level: 'warn', title, text, todo: `Start ${ids} with the new build.` };
  }
  const held = all.flatMap((each) =>
    each.isHeld ? `version ${each.version} of ${each.machine}` : [],
  );
  if (held.length === 0) return undefined;
  const title = `The release holds ${list([...new Set(held)])}`;
  return { level: 'warn', title, text, todo: 'Run coxswain activate, or roll the release back.' };
}

/** A follower would report the same if all other followers were down. */
function judgeFromFollowers({ leader, members }: PageClusterView, text: string): PageVerdict {
  const ids = members.filter(({ isHeard }) => isHeard).map(({ id }) => id);
  return {
    level: 'unknown',
    title: `${say(ids, 'follows', 'follow')} ${leader}`,
    text,
    todo: `Open the inspector of ${leader} at its own address, without a load balancer.`,
  };
}

function adviceFor({ members }: PageClusterView): string {
  const gone = members.filter(isGone).map(({ id }) => id);
  const cut = members.filter(({ state }) => state === 'cut-off' || state === 'old-leader');
  const start = gone.length === 0 ? [] : [`Start ${list(gone)} again.`];
  const ids = list(cut.map(({ id }) => id));
  const connect = ids === '' ? [] : [`Check the network between ${ids} and the others.`];
  return [...start, ...connect].join(' ');
}

function spareOf({ leader, leading, members }: PageClusterView): string {
  const voters = members.filter(({ isVoter }) => isVoter).length;
  if (leading === undefined) return `Only ${leader} knows the state of the other members.`;
  if (voters === 1) return 'It is the only voter: without it, writes stop.';
  const spare = leading.health.faultTolerance ?? 0;
  if (spare === 0) return 'The loss of one more voter stops all writes.';
  return `${spare} more ${spare === 1 ? 'voter' : 'voters'} may fail before writes stop.`;
}

function say(ids: readonly string[], one: string, several: string): string {
  return ids.length === 0 ? '' : `${list(ids)} ${ids.length === 1 ? one : several}`;
}
