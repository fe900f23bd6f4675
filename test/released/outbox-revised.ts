// The calls, and the snapshot after them, that are in outbox-0.4.json.
import { drivenOutbox } from '../support/defined/driven-outbox.ts';
import { Shop } from './outbox.ts';

export function saveRevisedOutbox() {
  const { apply, change, end, entry, machine, send, take, tick } = drivenOutbox(Shop);
  const ids = [send(1n, 'k'), send({ two: [2] }), send('behind', 'k')];
  apply(Shop.call('sendLater', 'reminder'));
  end(take(2).slice(0, 1), 'done', 'throw');
  change('drop', ids[1]);
  const snapshot = Buffer.concat([...machine.snapshot()]).toString('hex');
  const digest = machine.digest();
  entry.timeMs = 1000;
  tick();
  return { snapshot, digest, ids, reminder: take(1, { name: 'mail' })[0][2] };
}
