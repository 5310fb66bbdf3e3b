import { Prng } from '@themisdb/base';

const odd = [null, true, -0, 0, 2n ** 63n, 'é😀', '\u0000', [1], [1, null], {}, { a: null }, 1e300];

/** Documents with attributes of few, many, skewed and unusual values. */
export function spillDocuments(count: number): object[] {
  const prng = new Prng(28);
  return Array.from({ length: count }, (_, n) => ({
    _key: `k${n}`,
    n,
    few: n % 3,
    many: Math.floor(prng.float() * count * 0.7),
    skewed: n % 2 === 0 ? -1 : n,
    amount: prng.float() * 1e6,
    odd: n % 5 === 0 ? prng.pick(odd) : n,
    text: `confidential ${Math.floor(prng.float() * count * 0.8)} ${'x'.repeat(n % 200)}`,
  }));
}

/** Queries over `spillDocuments` in a collection `docs` with an index on `few`. They cover every operator that spills. */
export const spillQueries: readonly string[] = [
  'FOR d IN docs SORT d.many DESC RETURN d',
  'FOR d IN docs SORT d.odd, d.few DESC RETURN [d.n, d.odd]',
  'FOR d IN docs SORT d.text LIMIT 100, 2500 RETURN d',
  'FOR d IN docs SORT d.many LIMIT 30000 RETURN d',
  'FOR d IN docs COLLECT t = d.text WITH COUNT INTO c RETURN [t, c]',
  'FOR d IN docs COLLECT m = d.many, f = d.few AGGREGATE s = SUM(d.amount), v = VARIANCE(d.amount), t = MAX(d.text) SORT s RETURN [m, f, s, v, t]',
  'FOR d IN docs COLLECT o = d.odd INTO g = d.n RETURN [o, g]',
  'FOR d IN docs COLLECT m = d.n % 500 AGGREGATE p = PUSH(d.text), u = UNIQUE(d.odd) RETURN [m, p, u]',
  'FOR d IN docs FOR i IN 1..5 COLLECT AGGREGATE c = COUNT_DISTINCT([d.many, i]), s = SUM(d.amount) RETURN [c, ROUND(s * 100)]',
  'FOR d IN docs COLLECT f = d.few AGGREGATE c = COUNT_DISTINCT(d.text), o = COUNT_DISTINCT(d.odd), s = SUM(d.n) RETURN [f, c, o, s]',
  'FOR d IN docs FOR i IN 1..3 RETURN DISTINCT i == 1 ? d.odd : d.text',
  'FOR d IN docs FOR e IN docs FILTER e.many == d.n AND e.n != d.many + 1 RETURN [d.n, e.text]',
  'FOR i IN [7, -1, 8, -1, 9] FOR e IN docs FILTER e.skewed == i RETURN [i, e.text]',
  'FOR i IN 1..50 RETURN (FOR e IN docs FILTER e.many == i * 7 % 2000 RETURN e.text)',
  'FOR d IN docs WINDOW { preceding: 20, following: 5 } AGGREGATE s = SUM(d.amount), t = MIN(d.text) RETURN [d.text, s, t]',
  'FOR d IN docs WINDOW { preceding: "unbounded" } AGGREGATE s = SUM(d.amount) RETURN [d.text, s]',
  'FOR d IN docs WINDOW d.odd WITH { preceding: 9, following: 3 } AGGREGATE c = COUNT(1) RETURN [d.text, c]',
  'FOR d IN docs SORT d.text COLLECT m = d.many INTO g = d.text SORT LENGTH(g) RETURN DISTINCT g',
];
