// A position (LSN) in the write-ahead log of a PostgreSQL server, up to which it has written or
// replayed.

export interface WalPosition {
  /** It increases with each failover. Positions on different timelines cannot be compared. */
  readonly timeline: number;
  readonly lsn: bigint;
}

export interface ServerState extends WalPosition {
  readonly isPrimary: boolean;
}

/**
 * The state of a server, whatever its role. The control file knows the timeline of a standby a
 * little late; only roles that may read statistics learn it from the receiver at once.
 */
export const READ_STATE = `
  select is_standby, lsn::text,
    case when is_standby then greatest(
      (select timeline_id from pg_control_checkpoint()),
      (select min_recovery_end_timeline from pg_control_recovery()),
      (select received_tli from pg_stat_wal_receiver))
    else ('x' || left(pg_walfile_name(lsn), 8))::bit(32)::int end,
    case when is_standby then 0 else (pg_walfile_name_offset(lsn)).file_offset end
  from (select pg_is_in_recovery() as is_standby, case when pg_is_in_recovery()
    then pg_last_wal_replay_lsn() else pg_current_wal_insert_lsn() end as lsn offset 0) s`;

const PAGE_BYTES = 8192;
const PAGE_HEADER = 24;
const FILE_HEADER = 40;

/** Reads the row that `READ_STATE` returns. */
export function readState([isStandby, lsn, timeline, offset]: readonly unknown[]): ServerState {
  const at = Number(offset);
  // At the start of a page, the next record goes after the header. A standby that has replayed
  // everything still reports the position before the header.
  const header = at === FILE_HEADER ? FILE_HEADER : at % PAGE_BYTES === PAGE_HEADER && PAGE_HEADER;
  return {
    isPrimary: isStandby === 'f',
    timeline: Number(timeline),
    lsn: parseLsn(String(lsn ?? '0/0')) - BigInt(header || 0),
  };
}

function parseLsn(text: string): bigint {
  const [high = '0', low = '0'] = text.split('/');
  return (BigInt(`0x${high}`) << 32n) + BigInt(`0x${low}`);
}

export function writeToken({ lsn, timeline }: WalPosition): string {
  return `${timeline}-${lsn.toString(16)}`;
}

/** Undefined if `write` has not returned this token. */
export function parseToken(token: string): WalPosition | undefined {
  const [, timeline, lsn] = /^([1-9]\d{0,9})-([0-9a-f]{1,16})$/.exec(token) ?? [];
  return timeline === undefined
    ? undefined
    : { timeline: Number(timeline), lsn: BigInt(`0x${lsn}`) };
}

/** Whether a server that has replayed `position` has everything up to `other`. */
export function includes(position: WalPosition, other: WalPosition): boolean {
  return position.timeline === other.timeline && position.lsn >= other.lsn;
}

export function isLater(position: WalPosition, other: WalPosition): boolean {
  if (position.timeline !== other.timeline) return position.timeline > other.timeline;
  return position.lsn > other.lsn;
}
