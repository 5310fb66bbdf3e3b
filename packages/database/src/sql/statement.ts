/** Prepares and runs the statements that are not session commands. So far these are SELECTs of one expression. */
import { throwIfAborted, type Abortable, type Value } from '@themisdb/base';
import {
  findCast,
  resolveFunction,
  routineById,
  typeByName,
  types,
  unsupported,
  type ParsedStatement,
  type pg,
  type SqlContext,
  type SqlType,
} from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import type { Session } from '../session/session.ts';

/** What a statement may know about its session. */
export interface SqlScope {
  readonly session: Session;
  setting(name: string): string | undefined;
  setSetting(name: string, value: string, isLocal: boolean): void;
  settings(): Iterable<[string, string]>;
  readonly backendPid: number;
  notice(severity: string, sqlstate: string, message: string): void;
  readonly context: SqlContext;
}

export interface PreparedStatement {
  readonly parameterTypes: readonly SqlType[];
  readonly columns:
    | readonly {
        name: string;
        type: SqlType;
        typmod: number;
        tableOid: number;
        columnNumber: number;
      }[]
    | undefined;
  readonly kind: 'read' | 'write' | 'ddl' | 'utility';
  /** Without a transaction, the statement commits automatically. */
  execute(
    params: readonly Value[],
    options: { transaction: Transaction | undefined; signal: Abortable },
  ): Promise<{
    next(): Promise<readonly (readonly Value[])[] | undefined>;
    close(): void;
    readonly commandTag: string;
  }>;
}

interface Bound {
  readonly type: SqlType;
  values(params: readonly Value[]): Iterable<Value>;
}

const lastName = (names: pg.Node[] = []): string =>
  (names.at(-1) as { String: pg.String }).String.sval!;
const refused = (): Error => unsupported('this statement', 'Use AQL.');

export function prepareStatement(
  { context, session }: SqlScope,
  { tree }: ParsedStatement,
  declared: readonly (SqlType | undefined)[],
  _transaction: Transaction | undefined,
): Promise<PreparedStatement> {
  const parameterTypes = [...declared];
  const first = (bound: Bound, params: readonly Value[]): Value => [...bound.values(params)][0]!;
  function bind(node: pg.Node, wanted: SqlType = types.text): Bound {
    if ('ParamRef' in node) {
      const index = node.ParamRef.number! - 1;
      return { type: (parameterTypes[index] ??= wanted), values: (params) => [params[index]!] };
    }
    if ('A_Const' in node) {
      const { ival, sval } = node.A_Const;
      return {
        type: ival === undefined ? types.text : types.int4,
        values: () => [ival === undefined ? (sval?.sval ?? null) : (ival.ival ?? 0)],
      };
    }
    if ('TypeCast' in node) {
      const type = typeByName(lastName(node.TypeCast.typeName!.names)) ?? types.text;
      const operand = bind(node.TypeCast.arg!, type);
      const convert =
        findCast(operand.type, type, 'explicit')?.convert ?? ((value: Value) => value);
      return {
        type,
        values: (params) =>
          [...operand.values(params)].map((value) =>
            value === null ? null : convert(value, context),
          ),
      };
    }
    if (!('FuncCall' in node)) throw refused();
    const args = (node.FuncCall.args ?? []).map((arg) => bind(arg));
    const { id, kind, resultType } = resolveFunction(
      lastName(node.FuncCall.funcname),
      args.map(({ type }) => type),
    );
    const call = (params: readonly Value[]) =>
      routineById<'scalar' | 'set'>(id)(
        args.map((arg) => first(arg, params)),
        context,
      );
    return {
      type: resultType,
      values: (params) =>
        kind === 'set' ? (call(params) as Iterable<Value>) : [call(params) as Value],
    };
  }
  const { targetList = [], fromClause, whereClause } = 'SelectStmt' in tree ? tree.SelectStmt : {};
  if (targetList.length > 1 || !('SelectStmt' in tree) || (fromClause ?? whereClause) !== undefined)
    return Promise.reject(refused());
  const columns = targetList.map((target) =>
    bind((target as { ResTarget: pg.ResTarget }).ResTarget.val!),
  );
  return Promise.resolve({
    kind: 'read',
    parameterTypes: Array.from(parameterTypes, (type) => type ?? types.text),
    columns: columns.map(({ type }) => ({
      name: '?column?',
      type,
      typmod: -1,
      tableOid: 0,
      columnNumber: 0,
    })),
    execute(params, { signal }) {
      const values = (columns[0]?.values(params) ?? [null])[Symbol.iterator]();
      let batches = 0;
      async function next(): Promise<Value[][] | undefined> {
        if (++batches > 2) await session.database.env.timers.yield();
        throwIfAborted(signal);
        const rows: Value[][] = [];
        for (let step = values.next(); step.done !== true; step = values.next())
          if (rows.push([step.value]) === 1_000) break;
        return rows.length === 0 ? undefined : rows;
      }
      return Promise.resolve({ next, close() {}, commandTag: 'SELECT' });
    },
  });
}

export function sqlCatalogOf(_session: Session): SqlContext['catalog'] {
  return { oidOf: () => undefined, nameOf: () => undefined };
}
