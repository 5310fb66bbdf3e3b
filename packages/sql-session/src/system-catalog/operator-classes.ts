import { allTypes, sqlError, types, type SqlType } from '@themisdb/sql';
import { oidOfName } from './oids.ts';

// The access methods and operator classes of PostgreSQL. The methods btree, hash and brin are all served by an ordered
// index, in which text is ordered by code points. Their operator classes therefore differ only in name.

export const methodOids: Readonly<Record<string, number>> = {
  heap: 2,
  btree: 403,
  hash: 405,
  gist: 783,
  gin: 2742,
  brin: 3580,
  spgist: 4000,
  hnsw: 9100,
  ivfflat: 9101,
};

export const metricOfOperatorClass: Readonly<Record<string, string>> = {
  vector_cosine_ops: 'cosine',
  vector_l2_ops: 'l2',
  vector_ip_ops: 'innerProduct',
};

export interface OperatorClass {
  readonly name: string;
  readonly method: string;
  readonly type: SqlType;
  readonly isDefault: boolean;
}

export function defaultOperatorClass(type: SqlType, method: string): string {
  const alias =
    type === types.varchar
      ? 'text'
      : type.name === 'cidr'
        ? 'inet'
        : type.name.startsWith('reg')
          ? 'oid'
          : type.name;
  const name = type.enum ? 'enum' : type.element?.array === type ? 'array' : alias;
  return `${name}${method === 'brin' ? '_minmax' : ''}_ops`;
}

export function operatorClassOid(name: string, method: string): number {
  return oidOfName(`${method} ${name}`);
}

export function operatorClasses(): OperatorClass[] {
  const ofGin = [types.jsonb, types.tsvector, types._text].map((type) => ({
    name: defaultOperatorClass(type, 'gin'),
    method: 'gin',
    type,
    isDefault: true,
  }));
  return ofGin.concat(
    ['btree', 'hash', 'brin'].flatMap((method) => [
      ...allTypes
        .filter((type) => type.isComparable && !'PX'.includes(type.category))
        .map((type) => ({
          name: defaultOperatorClass(type, method),
          method,
          type,
          isDefault: true,
        }))
        .filter(({ name, type }) => name.startsWith(type.name)),
      ...(method === 'brin'
        ? []
        : ['varchar_ops', 'text_pattern_ops', 'varchar_pattern_ops', 'bpchar_pattern_ops']
      ).map((name) => ({
        name,
        method,
        type: name.startsWith('bp') ? types.bpchar : types.text,
        isDefault: false,
      })),
    ]),
  );
}

/** Returns the name to store, which is undefined for the default of the type. @throws 42704, 42804 */
export function checkedOperatorClass(
  name: string,
  method: string,
  type: SqlType,
): string | undefined {
  if (name === defaultOperatorClass(type, method)) return undefined;
  const found = operatorClasses().find((each) => each.name === name && each.method === method);
  if (found === undefined)
    throw sqlError(
      '42704',
      `operator class "${name}" does not exist for access method "${method}"`,
    );
  if (
    found.type === type ||
    (found.type.category === 'S' && type.category === 'S' && type !== types.bpchar)
  )
    return name;
  throw sqlError('42804', `operator class "${name}" does not accept data type ${type.displayName}`);
}

/** Numbers the repeated names among those of the columns of an index. */
export function distinctNames(names: readonly string[]): string[] {
  const seen = new Set<string>();
  for (const name of names) {
    let n = 0;
    while (seen.has(`${name}${n || ''}`)) n++;
    seen.add(`${name}${n || ''}`);
  }
  return [...seen];
}
