-- The secondary of two-way tables with the versions of 0.9. Row 1 has an origin of its own. The
-- writes of the other rows lacked the column n: one by its width, and one by its list.
-- Row 4 has been given a key that was used before.
create table stored (id int primary key, v text, n int);
insert into stored values (1, 'own', null), (2, 'new', null), (3, 'new', null), (4, 'reused', 4);
create schema coxswain;
create table coxswain.row_version (
  tab text not null, key_hash bytea not null,
  major bigint not null default 0, minor bigint not null default 0,
  origin bigint default 0, width smallint, undecided jsonb,
  reused_in_primary bigint not null default 0, reused_in_secondary bigint not null default 0,
  pairs jsonb, primary key (tab, key_hash));
insert into coxswain.row_version values
  ('"public"."stored"', sha256('{1}'), 1790000000000000, -1, -1790000000000000, 3, null),
  ('"public"."stored"', sha256('{2}'), 1790000000000001, -1, 0, 2, null),
  ('"public"."stored"', sha256('{3}'), 1790000000000002, -1, 0, 3, '["n"]');
insert into coxswain.row_version values
  ('"public"."stored"', sha256('{4}'), 1790000000000003, -1, 0, 3, null, 0, 1790000000000003, null),
  ('"public"."stored"', '', 0, 0, null, 3, null, 0, 0, '{"oids":["1","2"],"numbers":[[1,1]]}');
