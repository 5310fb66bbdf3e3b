import { Prng } from '@themisdb/base';

/** The tables on which the costs of bulk work are measured. The wide one is like TPC-H's `lineitem`. */
export const bulkTables: Record<
  'narrow' | 'wide',
  { readonly columns: string; readonly indexed: string }
> = {
  narrow: { columns: 'id int PRIMARY KEY, n int, label text', indexed: 'n' },
  wide: {
    columns: `orderkey int, line int, part int, supplier int, quantity numeric(15,2), price numeric(15,2),
      discount numeric(15,2), tax numeric(15,2), flag text, status text, shipped date, committed date, received date,
      instruction text, mode text, comment text, PRIMARY KEY (orderkey, line)`,
    indexed: 'part',
  },
};

const words = 'quick final deposits among pending the requests bold accounts even'.split(' ');

/** Returns lines in the text format of COPY. */
export function bulkRows(table: keyof typeof bulkTables, count: number): string[] {
  const prng = new Prng(1);
  const date = (): string =>
    `199${prng.between(2, 8)}-0${prng.between(1, 9)}-${prng.between(10, 27)}`;
  const wide = (i: number): unknown[] => [
    i >> 2,
    i & 3,
    ...[200_000, 10_000, 100].map((end) => prng.below(end)),
    ...[1e7, 10, 9].map((end) => (prng.below(end) / 100).toFixed(2)),
    prng.pick(['A', 'N', 'R']),
    prng.pick(['F', 'O']),
    ...Array.from({ length: 3 }, date),
    prng.pick(['DELIVER IN PERSON', 'COLLECT COD', 'NONE']),
    prng.pick(['AIR', 'TRUCK', 'SHIP', 'MAIL']),
    Array.from({ length: 4 }, () => prng.pick(words)).join(' '),
  ];
  return Array.from(
    { length: count },
    (_, i) => `${(table === 'wide' ? wide(i) : [i, i % 97, `label ${i}`]).join('\t')}\n`,
  );
}

const cities: readonly string[] = [
  'Berlin',
  'Lyon',
  'Oslo',
  'Porto',
  'Riga',
  'Turin',
  'Vilnius',
  'Zagreb',
];

/** Generates about 250 bytes of JSON, deterministically from `i`. */
export function makeDocument(i: number): Record<string, unknown> {
  const prng = new Prng(i + 1);
  return {
    _key: `doc-${i}`,
    name: `user ${prng.u32().toString(36)}`,
    email: `u${i}@example.org`,
    age: prng.between(18, 90),
    city: prng.pick(cities),
    amount: prng.below(1_000_000) / 100,
    active: prng.chance(0.5),
    created: `20${prng.between(10, 24)}-0${prng.between(1, 9)}-1${prng.below(10)}T0${prng.below(10)}:00:00Z`,
    tags: [prng.pick(cities), prng.u32().toString(36)],
    note: prng.u32().toString(36).repeat(4),
    customer: `doc-${prng.below(100_000)}`,
  };
}
