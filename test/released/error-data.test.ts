// The reply for an error with data, as 0.6.0 logs, stores and sends it.
import { expect, test } from 'vitest';
import { replyToError } from '../../src/machines/envelopes/machine-error.ts';
import { openReply } from '../../src/machines/envelopes/open-reply.ts';
import { addErrorData } from '../../src/machines/machine/error-data.ts';

const STORED = [1, 'Error', 'sold out', 'SOLD_OUT', { left: 2 }];
const FIELDS = { code: 'SOLD_OUT', data: { left: 2 } };

test('the data of an error is the fifth item of its reply, after those that 0.5.0 reads', () => {
  const error = Object.assign(new Error('sold out'), FIELDS);
  const call = { name: 'buy', error, warn: expect.unreachable };
  expect(addErrorData(replyToError(error, false), call)).toEqual(STORED);
  expect(() => openReply('buy', STORED)).toThrow(expect.objectContaining(FIELDS));
});
