// Describes the state of a replication stream in one sentence.
import type { StreamSample } from '../../messages.ts';
import type { PageVerdict } from '../cluster/judge.ts';
import { amount, span } from '../format.ts';

type StreamVerdictState = readonly [level: PageVerdict['level'], word: string];

const STATES: Readonly<Record<StreamSample['state'], StreamVerdictState>> = {
  current: ['good', 'up to date'],
  syncing: ['good', 'catching up'],
  copying: ['good', 'copying everything'],
  failing: ['warn', 'retrying'],
  stopped: ['bad', 'stopped'],
  paused: ['unknown', 'paused'],
};

export function judgeStream(stream: StreamSample): PageVerdict {
  const { direction, peer, reason, refused } = stream;
  const [level, word] = stateOf(stream);
  const advice =
    refused > 0 ? `${amount(refused, 'record is', 'records are')} refused.` : undefined;
  const text = lagText(stream, direction === 'pull' ? 'here' : 'there');
  return { level, title: `${peer}: ${word}`, text, todo: reason ?? advice };
}

function stateOf({ isStalled, refused, state }: StreamSample): StreamVerdictState {
  if (isStalled && state === 'syncing') return ['warn', 'stalled'];
  return refused > 0 && state === 'current' ? ['warn', 'incomplete'] : STATES[state];
}

function lagText({ etaMs, lag, lagMs = 0, refused, state }: StreamSample, where: string): string {
  if (state === 'paused') return 'This process exchanges nothing with it now.';
  if (lagMs === 0 && !lag) return `Nothing ${refused > 0 ? 'else ' : ''}is missing ${where}.`;
  const missing = lag ? amount(lag, 'change is', 'changes are') : 'Changes may be';
  const left = etaMs === undefined ? '' : ` About ${span(etaMs)} left.`;
  return `${missing} missing ${where}, the oldest for ${span(lagMs)}.${left}`;
}
