-- The secondary of two-way tables with the versions of 0.9. Row 1 has an origin of its own. The
-- writes of the other rows lacked the column n: one by its width, and one by its list.
create table stored (id int primary key, v text, n int);
insert into stored values (1, 'own', null), (2, 'new', null), (3, 'new', null);
create schema coxswain;
create table coxswain.row_version (
  tab text not null, key_hash bytea not null,
  major bigint not null default 0, minor bigint not null default 0,
  origin bigint default 0, width smallint, undecided jsonb, primary key (tab, key_hash));
insert into coxswain.row_version values
  ('"public"."stored"', sha256('{1}'), 1790000000000000, -1, -1790000000000000, 3, null),
  ('"public"."stored"', sha256('{2}'), 1790000000000001, -1, 0, 2, null),
  ('"public"."stored"', sha256('{3}'), 1790000000000002, -1, 0, 3, '["n"]');
