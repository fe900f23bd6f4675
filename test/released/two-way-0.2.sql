-- The versions of a two-way table as 0.2 stores them: row 1 was deleted, and row 2 was updated.
create table stored (id int, name text, v text, primary key (id, name));
insert into stored values (2, 'b c', 'updated');
create schema coxswain;
create table coxswain.row_version (
  tab text not null,
  key_hash bytea not null,
  major bigint not null default 0,
  minor bigint not null default 0,
  primary key (tab, key_hash));
insert into coxswain.row_version values
  ('"public"."stored"', '\x4748f1c2b9557f533037127214423b30dfed2a23ddd5e9ca78b883172e4a3506', 1798286400000000, -1),
  ('"public"."stored"', '\x0bd2c6765ba33c9126a7abe81c47ac3d8d6c0f554b87c9d70c982453bd27a76f', 1798286400000001, -1);
