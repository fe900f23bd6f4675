// Messages about differences that are whole, and say something wrong.
import { expect, it } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { encodeVersions } from '../../../../src/versions/index.ts';
import { readVersions } from '../../../../src/versions/internal.ts';
import { keysNamed, lossyPair } from '../../../support/sync/lossy-pair.ts';

const checksum = await loadChecksum();
const codec = new MessageCodec(checksum);
const CELL = 21;

/** Checks two sites that differ in ten keys, and changes each response of the comparison. */
async function checkWith(change) {
  const { check, lose, world } = await lossyPair();
  await lose(keysNamed('lost', 10));
  let count = 0;
  world.lines.onResponse = ({ bytes }) => {
    if (bytes[0] !== 2) return bytes;
    if (count === 200) throw new Error('the check does not end');
    const response = codec.decodeResponse(bytes);
    return codec.encode({ ...response, ...change(response, ++count) });
  };
  return check();
}

/** Cells that never decode make a check compare ranges. */
const garbled = (cells) => ({ cells: cells.map((byte) => byte ^ 0x55) });
const inRanges = (change) => (response) => (response.cells ? garbled(response.cells) : change);

function moved(found) {
  const versions = readVersions(found, checksum).map((each) => ({ ...each, namespace: '.sync' }));
  return { found: encodeVersions(versions, checksum) };
}

it.each([
  ['no cells', () => ({ cells: new Uint8Array(0) })],
  ['half a cell', () => ({ cells: new Uint8Array(10) })],
  ['a number as its cells', () => ({ cells: 5 })],
  ['more cells than a sketch has', () => ({ cells: new Uint8Array(5000 * CELL) })],
  ['fewer cells than were requested', ({ cells }) => ({ cells: cells.subarray(0, CELL) })],
  ['a string as the id of its sketch', () => ({ sketch: 'first' })],
  ['a number as its plan', () => ({ plan: 5 })],
  ['half a plan', () => ({ plan: new Uint8Array(6).fill(1) })],
  ['a plan with too many cells', () => ({ plan: new Uint8Array(12).fill(255) })],
  ['a number as its versions', ({ found }) => found && { found: 5 }],
  ['versions from a namespace that is not shared', ({ found }) => found && moved(found)],
  ['a range that does not move on', inRanges({ upTo: '' })],
  ['a number as the end of its range', inRanges({ upTo: 5 })],
  ['numbers as its equal runs', inRanges({ same: [5] })],
  ['no list of equal runs', inRanges({ same: undefined })],
])('a response with %s fails a check with ERR_FRAME', async (_title, change) => {
  await expect(checkWith(change)).rejects.toMatchObject({ code: 'ERR_FRAME' });
});

it('a check gives up on a peer that never finishes reading its keys', async () => {
  const error = { code: 'ERR_CONDITION', retryable: true };
  await expect(checkWith(() => ({ isReading: true }))).rejects.toMatchObject(error);
});

it('a check finds the keys although the cells never decode', async () => {
  const { isTruncated, missing } = await checkWith(inRanges({}));
  expect([isTruncated, missing.length]).toEqual([false, 10]);
});

it('a check begins again if another member continues the cells under the same id', async () => {
  const { missing, roundTrips } = await checkWith(({ cells, header }, count) => {
    if (count === 1) return { cells: cells.subarray(0, CELL) };
    return count === 2 ? { ...garbled(cells), header: { ...header, runId: 1 } } : {};
  });
  expect(missing).toHaveLength(10);
  expect(roundTrips).toBeLessThanOrEqual(5);
});

const none = new Uint8Array(0);
const range = { type: 'range', namespace: 'shop', afterKey: '' };

it.each([
  ['hashes without a plan', { type: 'find', hashes: new Uint8Array(8) }],
  ['too many hashes', { type: 'find', hashes: new Uint8Array(8 * 1001), planId: 1 }],
  ['too many names', { type: 'find', hashes: none, names: [['shop', keysNamed('a', 1001)]] }],
  ['two contents', { type: 'find', hashes: none, names: [['shop', ['a', 'b']]], isWhole: true }],
  ['a short summary', { type: 'compare', summary: new Uint8Array(40) }],
  ['no digests', range],
  ['a number as a run', { ...range, digests: { runs: [5], isAll: true } }],
])('a consistency check request with %s is refused with ERR_FRAME', (_title, asked) => {
  const bytes = codec.encode({
    ...asked,
    header: { site: 'us@1', namespaces: [], versionVector: {} },
  });
  expect(() => codec.decodeRequest(bytes)).toThrow(expect.objectContaining({ code: 'ERR_FRAME' }));
});

it('a site shows no range of a namespace that it does not replicate', async () => {
  const { check, world, write } = await lossyPair();
  await write(['a']);
  const shown = [];
  world.lines.onRequest = ({ bytes }) => {
    if (bytes[0] !== 2) return bytes;
    const { header } = codec.decodeRequest(bytes);
    const digests = { runs: [], isAll: true };
    return codec.encode({ ...range, namespace: '.sync', digests, header });
  };
  world.lines.onResponse = ({ bytes }) => {
    if (bytes[0] === 2) shown.push(bytes);
    return bytes;
  };
  await expect(check()).rejects.toMatchObject({ code: 'ERR_CONDITION' });
  expect(shown).toEqual([]);
});
