// The promises for slow links: a transfer of under 10 s deposes nobody, a congested leader is
// replaced, and leadership returns to a preferred member without flapping.
import type { History, Sample } from '../history.ts';
import { hasFeature, PREFERRED } from '../plans/plan.ts';
import { describeSample, type Finding, seconds } from './check.ts';

/** What an earlier fault has set off is over after this time. */
const SETTLED_MS = 6000;
/** One election may need no transfer, and the first two transfers come after 10 and 40 s. */
const MOST_RETURNS = 3;
const CONGESTED_MS = 20_000;

export function* slowIsNotDead(history: History): Iterable<Finding> {
  const { disturbances, elections, plan, samples } = history;
  if (hasFeature(plan, 'preferred-leaders')) return;
  const isOnlyNarrow = ({ members }: Sample) =>
    members.every(({ faults, hasLostData }) => faults.join() === 'narrow-links' && !hasLostData);
  for (const { atMs, host } of elections) {
    const before = samples.findLast((sample) => sample.atMs <= atMs);
    const isDisturbed = disturbances.some((ms) => ms <= atMs && ms > atMs - SETTLED_MS);
    if (before === undefined || isDisturbed || !isOnlyNarrow(before)) continue;
    yield ['election', `${host} is elected at ${seconds(atMs)}, although links are only narrow`];
  }
}

export function* congestedStepAside({ samples }: History): Iterable<Finding> {
  let since: Sample | undefined;
  for (const sample of samples) {
    const { atMs, leader, members, term, well } = sample;
    const isOnlyCongested = members.every(({ faults, id }) =>
      id === leader ? faults.join() === 'congested-links' : well.includes(id),
    );
    if (!isOnlyCongested || leader === undefined || members.length < 3) since = undefined;
    else if (since === undefined || since.term !== term) since = sample;
    else if (atMs - since.atMs > CONGESTED_MS) return yield ['leads', describeSample(sample)];
  }
}

export function* leaderStaysNear(history: History): Iterable<Finding> {
  const { disturbances, elections, events, plan, rest } = history;
  if (!hasFeature(plan, 'preferred-leaders')) return;
  const isNear = (id: string | undefined) => PREFERRED.includes(id ?? '');
  const returns = elections.filter(
    ({ host }, at) => isNear(host) && !isNear(elections[at - 1]?.host),
  );
  for (const { atMs } of returns) {
    const sinceMs = Math.max(0, ...disturbances.filter((ms) => ms <= atMs));
    const count = returns.filter((each) => each.atMs >= sinceMs && each.atMs <= atMs).length;
    if (count <= MOST_RETURNS) continue;
    yield ['flapping', `leadership has returned ${count} times since ${seconds(sinceMs)}`];
  }
  if (rest === undefined) return;
  const [first, last] = rest;
  if (first.term !== last.term) yield ['restless', describeSample(last)];
  // An operator's transfer stands until the next election, and need not name the successor.
  const electedMs = elections.at(-1)?.atMs ?? 0;
  const isChosen = events.some(
    ({ atMs, kind }) =>
      kind === 'transfer-to' && atMs <= electedMs && electedMs < atMs + SETTLED_MS,
  );
  if (!isNear(last.leader) && !isChosen)
    yield ['far', `${last.leader} leads ${describeSample(last)}`];
}
