// The parts of the clients bench that `--rows` selects.

export const ROW_NAMES = [
  'start',
  'memory',
  'idle-young',
  'paced',
  'set-young',
  'idle-warm',
  'set-1',
  'set-64',
  'get-1',
  'get-64',
  'set-2kb',
  'watchers',
  'live',
] as const;

export type RowName = (typeof ROW_NAMES)[number];
