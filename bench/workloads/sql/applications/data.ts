// Skewed data for any of the schemas, the policies on it, and the parameters of requests.
import type pg from 'pg';
import type { Tables } from './schemas.ts';

type Part = keyof Tables;

export interface Column {
  readonly name: string;
  /** The name in the models of the libraries: that of the column's part, if it has one. */
  readonly field: string;
  readonly type: string;
  readonly lengthMax: number | null;
  readonly isNullable: boolean;
}

export type Models = Record<Part, { readonly table: string; readonly columns: readonly Column[] }>;

/** The values that vary between two runs of a request. */
export interface Draw {
  readonly person: number;
  readonly project: number;
  readonly item: number;
  readonly items: readonly number[];
  readonly state: boolean | number;
  readonly word: string;
  readonly offset: number;
}

function rowCounts(scale: number): Record<Part, number> {
  const scaled = (rows: number): number => Math.ceil(rows * scale);
  return {
    person: scaled(5000),
    project: scaled(1000),
    member: scaled(15_000),
    item: scaled(50_000),
    reply: scaled(200_000),
  };
}

export async function modelsOf(client: pg.Pool, tables: Tables): Promise<Models> {
  const models: Partial<Models> = {};
  for (const part of Object.keys(tables) as Part[]) {
    const [table, named] = tables[part];
    const fields = new Map(
      Object.entries({ id: 'id', ...named }).map(([field, name]) => [name, field]),
    );
    const { rows } = await client.query<Omit<Column, 'field'>>(
      `SELECT column_name AS name, udt_name AS type, character_maximum_length AS "lengthMax", is_nullable = 'YES' AS "isNullable"
       FROM information_schema.columns WHERE table_schema = 'public' AND table_name = $1 ORDER BY ordinal_position`,
      [table],
    );
    const columns = rows.map((row, n) => ({ ...row, field: fields.get(row.name) ?? `c${n}` }));
    models[part] = { table, columns };
  }
  return models as Models;
}

/** Fills the tables in PostgreSQL. A tenth of the people and projects have about half of the items. */
export function fillStatements(models: Models, scale: number): string[] {
  const counts = rowCounts(scale);
  const skewed = (part: Part, power: number): string =>
    `1 + floor(${counts[part]} * random() ^ ${power})`;
  const byField: Record<string, string> = {
    id: 'n',
    personId: skewed('person', 1.5),
    authorId: skewed('person', 3),
    projectId: skewed('project', 3),
    itemId: `${counts.item + 1} - (${skewed('item', 2)})`,
  };
  const valueOf = ({ name, field, type, lengthMax, isNullable }: Column): string => {
    if (field in byField) return byField[field]!;
    const hasPart = !/^c\d/.test(field);
    if (isNullable && !hasPart && name.endsWith('_id')) return 'NULL';
    if (type === 'bool') return 'random() < 0.7';
    if (field === 'state') return 'floor(random() * 3)';
    if (type.startsWith('timestamp')) return `timestamp '2024-01-01' + n * interval '5 minutes'`;
    if (type === 'text') return 'repeat(md5(n::text), 1 + n % 4)';
    if (type === 'varchar') return `left(md5(n::text), ${lengthMax ?? 32})`;
    if (type === 'int8') return '1700000000 + 300 * n';
    if (/^(int\d|float|numeric)/.test(type)) return 'n % 5';
    return isNullable ? 'NULL' : `'{}'`;
  };
  const inserts = (Object.keys(models) as Part[]).map(
    (part) =>
      `INSERT INTO "${models[part].table}" SELECT ${models[part].columns.map(valueOf).join(', ')}
       FROM generate_series(1, ${counts[part]}) n ON CONFLICT DO NOTHING`,
  );
  return ['SELECT setseed(0.5)', ...inserts];
}

/** Each is a role that sees items and replies through one of the usual policies. */
export const policyRoles = ['claim', 'membership', 'function'] as const;

export function policyStatements({ member, item, reply }: Tables): string[] {
  const me = `current_setting('app.person')::int`;
  const memberships = `"${member[0]}" m WHERE m.${member[1].personId} = ${me}`;
  const ofVisibleItem = `EXISTS (SELECT FROM "${item[0]}" i WHERE i.id = ${reply[1].itemId})`;
  const conditions = {
    claim: [`${item[1].authorId} = ${me}`, `${reply[1].authorId} = ${me}`],
    membership: [
      `${item[1].projectId} IN (SELECT m.${member[1].projectId} FROM ${memberships})`,
      ofVisibleItem,
    ],
    function: [`is_member(${item[1].projectId})`, ofVisibleItem],
  };
  return [
    `CREATE FUNCTION is_member(project bigint) RETURNS bool STABLE SECURITY DEFINER LANGUAGE sql
     AS $$SELECT EXISTS (SELECT FROM ${memberships} AND m.${member[1].projectId} = project)$$`,
    ...[item, reply].map(([table]) => `ALTER TABLE "${table}" ENABLE ROW LEVEL SECURITY`),
    ...policyRoles.flatMap((role) => [
      `GRANT SELECT ON ALL TABLES IN SCHEMA public TO by_${role}`,
      ...[item, reply].map(
        ([table], n) =>
          `CREATE POLICY by_${role} ON "${table}" TO by_${role} USING (${conditions[role][n]})`,
      ),
    ]),
  ];
}

/** Returns the same draws for the same arguments. Active people and projects are drawn more often. */
export function drawsFor(models: Models, scale: number, count: number): Draw[] {
  const counts = rowCounts(scale);
  const isFlag = models.item.columns.some(
    ({ field, type }) => field === 'state' && type === 'bool',
  );
  return Array.from({ length: count }, (_, n) => {
    // The multiples of an irrational number spread evenly.
    const upTo = (max: number, prime: number, power = 1): number =>
      1 + Math.floor(max * (((n + 1) * Math.sqrt(prime)) % 1) ** power);
    return {
      person: upTo(counts.person, 2, 2),
      project: upTo(counts.project, 3, 2),
      item: upTo(counts.item, 5),
      items: [7, 11, 13, 17, 19, 23, 29, 31].map((prime) => upTo(counts.item, prime)),
      state: isFlag ? n % 2 === 0 : n % 3,
      word: (15 + upTo(240, 37)).toString(16),
      offset: 20 * upTo(counts.item / 200, 41),
    };
  });
}
