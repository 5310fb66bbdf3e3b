import type { Abortable } from '@themisdb/base';
import { parseSqlExpression, sqlTree } from '@themisdb/query';
import {
  formatType,
  parseQualifiedName,
  quoteIdentifier,
  typeByOid,
  type ObjectKind,
  type SqlCatalog,
  type SqlParser,
} from '@themisdb/sql';
import type { Catalog, Transaction } from '@themisdb/storage';
import { withoutAuthorization } from '../../access/authorized-transaction.ts';
import type { Session } from '../../session/session.ts';
import { ownerOid, Relations, schemaOids } from './relations.ts';
import type { SqlScope } from './scope.ts';
import { systemTables } from './system-tables.ts';

/** The routines that clients name in system tables, by oid. */
export const namedRoutines: ReadonlyMap<number, string> = new Map([
  [750, 'array_in'],
  [2400, 'array_recv'],
  [6179, 'array_subscript_handler'],
]);

const cached = new WeakMap<Catalog, Map<string, Relations>>();

/** The statement that is running, for the functions that need more than the catalog. */
export interface RunningStatement {
  readonly scope: SqlScope;
  readonly parser: SqlParser;
  readonly transaction?: Transaction | undefined;
  readonly signal?: Abortable | undefined;
}

/** The catalog as one statement of a session sees it. Routines receive it as `context.catalog`. */
export class SessionCatalog implements SqlCatalog {
  readonly session: Session;
  /** Undefined between statements. */
  readonly statement: RunningStatement | undefined;
  #relations: Relations | undefined;
  #version: number | undefined;

  constructor(session: Session, statement?: RunningStatement) {
    this.session = session;
    this.statement = statement;
  }

  get userName(): string {
    const { principal } = this.session.caller;
    return 'name' in principal
      ? principal.name
      : (this.statement?.scope.setting('session_authorization') ?? 'postgres');
  }

  get relations(): Relations {
    const { session } = this;
    const transaction = this.statement?.transaction;
    const whole =
      transaction === undefined
        ? session.database.store.catalog()
        : withoutAuthorization(transaction).catalog;
    if (this.#version === whole.version) return this.#relations!;
    const visible = session.visibleCatalog(whole);
    if (!cached.has(visible)) cached.set(visible, new Map());
    const byNamespace = cached.get(visible)!;
    if (!byNamespace.has(session.namespace))
      byNamespace.set(session.namespace, new Relations(visible, whole, session.namespace));
    this.#version = whole.version;
    return (this.#relations = byNamespace.get(session.namespace)!);
  }

  oidOf(kind: ObjectKind, text: string): number | undefined {
    if (kind === 'regtype') return this.#typeOid(text);
    const [name, schema] = parseQualifiedName(text).reverse();
    if (kind === 'regnamespace')
      return Object.entries(schemaOids).find(([each]) => each === name)?.[1];
    if (kind === 'regrole') return name === this.userName ? ownerOid : undefined;
    if (kind === 'regproc') return [...namedRoutines].find(([, each]) => each === name)?.[0];
    const system = systemTables().get(`${schema ?? 'pg_catalog'}.${name}`);
    return (system ?? ((schema ?? 'public') === 'public' ? this.relations.named(name!) : undefined))
      ?.oid;
  }

  #typeOid(text: string): number | undefined {
    const parse = (each: string): ReturnType<SqlParser['parse']>[0]['tree'] =>
      this.statement!.parser.parse(each)[0]!.tree;
    try {
      const cast = sqlTree.nodeAs(
        parseSqlExpression(`NULL::${text}`, { schema: { parse } }),
        'TypeCast',
      );
      return sqlTree.resolveTypeName(cast!.typeName!).type.oid;
    } catch {
      return undefined;
    }
  }

  nameOf(kind: ObjectKind, oid: number): string | undefined {
    if (kind === 'regtype') return typeByOid(oid) && formatType(typeByOid(oid)!);
    if (kind === 'regnamespace')
      return Object.entries(schemaOids).find(([, each]) => each === oid)?.[0];
    if (kind === 'regrole') return oid === ownerOid ? quoteIdentifier(this.userName) : undefined;
    if (kind === 'regproc') return namedRoutines.get(oid);
    const own = this.relations.relation(oid) ?? this.relations.index(oid);
    if (own !== undefined) return quoteIdentifier(own.name);
    const system = [...systemTables().values()].find((table) => table.oid === oid);
    return (
      system && (system.schema === 'pg_catalog' ? system.name : `${system.schema}.${system.name}`)
    );
  }
}
