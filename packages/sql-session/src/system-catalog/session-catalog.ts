import { isThemisError, type Abortable } from '@themisdb/base';
import { withoutAuthorization, type Session } from '@themisdb/database';
import { parseSqlExpression, schemasFor, sqlTree } from '@themisdb/query';
import {
  enumOf,
  formatType,
  parseQualifiedName,
  qualifiedName,
  quoteIdentifier,
  sqlError,
  typeByOid,
  types,
  type ObjectKind,
  type SqlCatalog,
  type SqlParser,
  type SqlType,
} from '@themisdb/sql';
import type { Catalog, SqlDatabase, Transaction } from '@themisdb/storage';
import type { Figures } from './monitor.ts';
import { oidOfSchema, ownerOid } from './oids.ts';
import { Relations, type Index, type Relation } from './relations.ts';
import type { SqlScope } from './scope.ts';
import { defaultSearchPath, searchPathOf, type SearchPath } from './search-path.ts';
import {
  inExpression,
  respelled,
  type Parse,
  type QualifiedName,
  type Reference,
  type WrittenName,
} from './stored-text.ts';
import { systemTables } from './system-tables.ts';
import { databaseOf } from './databases.ts';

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
  readonly figures?: Figures | undefined;
}

/** The parts of a session that determine the meaning of names. */
export type NameScope = Pick<SqlScope, 'session' | 'setting' | 'temporarySchema'>;

/** The search path of each session, which all its statements share. */
const lastPaths = new WeakMap<
  NameScope,
  { readonly whole: Catalog; readonly setting: string; readonly path: SearchPath }
>();

/** The catalog as one statement of a session sees it. Routines receive it as `context.catalog`. */
export class SessionCatalog implements SqlCatalog {
  readonly session: Session;
  /** Undefined between statements. */
  readonly statement: RunningStatement | undefined;
  readonly #scope: NameScope;
  #relations: { readonly whole: Catalog; readonly value: Relations } | undefined;

  constructor(scope: NameScope, statement?: RunningStatement) {
    this.session = scope.session;
    this.statement = statement;
    this.#scope = scope;
  }

  get userName(): string {
    const { principal } = this.session.caller;
    return 'name' in principal
      ? principal.name
      : (this.#scope.setting('session_authorization') ?? 'postgres');
  }

  /** The catalog without the caller's restrictions. */
  get whole(): Catalog {
    const transaction = this.statement?.transaction;
    return transaction === undefined
      ? this.session.schema.catalog()
      : withoutAuthorization(transaction).catalog;
  }

  get path(): SearchPath {
    const { whole } = this;
    const setting = this.#scope.setting('search_path') ?? defaultSearchPath;
    const last = lastPaths.get(this.#scope);
    if (last?.whole === whole && last.setting === setting) return last.path;
    const owner = { userName: this.userName, temporarySchema: this.#scope.temporarySchema };
    const path = searchPathOf(setting, owner, whole, this.session.namespace);
    lastPaths.set(this.#scope, { whole, setting, path });
    return path;
  }

  /** Whether an unqualified name means the same as in a stored text. */
  get hasPlainPath(): boolean {
    const { searchPath } = this.path;
    return searchPath.length === 1 && searchPath[0] === 'public';
  }

  /** The session's temporary schema, if it has any objects. */
  get usedTemporarySchema(): string | undefined {
    const { temporarySchema, existing } = this.path;
    return existing.has(temporarySchema ?? '') ? temporarySchema : undefined;
  }

  get relations(): Relations {
    const { session, whole } = this;
    if (this.#relations?.whole === whole) return this.#relations.value;
    const visible = session.visibleCatalog(whole);
    if (!cached.has(visible)) cached.set(visible, new Map());
    const known = cached.get(visible)!;
    const key = `${session.namespace} ${this.usedTemporarySchema}`;
    if (!known.has(key))
      known.set(key, new Relations(visible, whole, session.namespace, this.usedTemporarySchema));
    this.#relations = { whole, value: known.get(key)! };
    return this.#relations.value;
  }

  readonly parse: Parse = (text) => this.statement!.parser.parse(text)[0]!.tree;

  /** Finds a table, view, sequence or index. */
  findRelation({ schema, name }: WrittenName): Relation | Index | undefined {
    return schemasFor(schema, this.path)
      .map((each) => this.relations.named({ schema: each, name }))
      .find(Boolean);
  }

  /** Finds an enum type, or by a name such as `_mood` its array type. @throws 3F000 */
  userType(name: string, schema: string | undefined): SqlType | undefined {
    const { relations, path } = this;
    if (schema !== undefined && schema !== 'pg_temp' && !relations.schemas.includes(schema))
      throw sqlError('3F000', `schema "${schema}" does not exist`);
    const find = (wanted: string): SqlType | undefined =>
      schemasFor(schema, path)
        .map((each) => relations.typeNamed({ schema: each, name: wanted }))
        .find(Boolean);
    return find(name) ?? (name.startsWith('_') ? find(name.slice(1))?.array : undefined);
  }

  /** See `SqlSchema.hasRoutines`. */
  hasRoutines(schema: string): boolean {
    if (sqlTree.schemaNames.includes(schema)) return true;
    if (schema !== 'pg_temp' && !this.relations.schemas.includes(schema))
      throw sqlError('3F000', `schema "${schema}" does not exist`);
    return this.database.extensions?.some((each) => each.schema === schema) === true;
  }

  /** The properties of the session's database. */
  get database(): SqlDatabase {
    return databaseOf(this.whole, this.session.namespace);
  }

  typeByOid(oid: number): SqlType | undefined {
    return typeByOid(oid) ?? this.relations.type(oid);
  }

  /** Returns the schema of the object that a name means in this session. */
  schemaOf(kind: Reference['kind'], written: WrittenName): string | undefined {
    if (kind === 'relation') return this.findRelation(written)?.schema;
    const type = this.userType(written.name, written.schema);
    return type && enumOf(type)!.schema;
  }

  /** Leaves out the schema of an object that the search path finds. */
  #spelling(kind: Reference['kind'], { schema, name }: QualifiedName): WrittenName {
    return {
      name,
      schema: this.schemaOf(kind, { name, schema: undefined }) === schema ? undefined : schema,
    };
  }

  isVisible(kind: Reference['kind'], object: QualifiedName): boolean {
    return this.#spelling(kind, object).schema === undefined;
  }

  shownName(kind: Reference['kind'], object: QualifiedName): string {
    return qualifiedName(object.name, this.#spelling(kind, object).schema);
  }

  /** Precedes the names that an extension would define in `public`. */
  get extensionPrefix(): string {
    return this.path.searchPath.includes('public') ? '' : 'public.';
  }

  /** The name of a type as `format_type` gives it. */
  shownType(type: SqlType, typmod?: number): string {
    if ((type.element ?? type) === types.vector)
      return this.extensionPrefix + formatType(type, typmod);
    const definition = enumOf(type);
    return definition === undefined
      ? formatType(type, typmod)
      : this.shownName('type', definition) + (type.enum ? '' : '[]');
  }

  /** Respells a stored text for the search path of this session. */
  shownStatement(text: string): string {
    if (this.hasPlainPath) return text;
    try {
      return respelled(text, this.parse, ({ kind, name, schema = 'public' }) =>
        this.#spelling(kind, { schema, name }),
      );
    } catch (error) {
      // The expressions of a collection that was declared over HTTP are in AQL.
      if (isThemisError(error)) return text;
      throw error;
    }
  }

  shownExpression(text: string): string {
    if (text === 'uuid_generate_v4()') return this.extensionPrefix + text;
    return inExpression(text, (statement) => this.shownStatement(statement));
  }

  oidOf(kind: ObjectKind, text: string): number | undefined {
    if (kind === 'regtype') return this.#typeOid(text);
    const [name, schema] = parseQualifiedName(text).reverse() as [string, string?];
    if (kind === 'regnamespace')
      return this.relations.schemas.includes(name) ? oidOfSchema(name) : undefined;
    if (kind === 'regrole') return name === this.userName ? ownerOid : undefined;
    if (kind === 'regproc') return [...namedRoutines].find(([, each]) => each === name)?.[0];
    return (
      systemTables().get(`${schema ?? 'pg_catalog'}.${name}`) ?? this.findRelation({ schema, name })
    )?.oid;
  }

  #typeOid(text: string): number | undefined {
    try {
      const cast = sqlTree.nodeAs(
        parseSqlExpression(`NULL::${text}`, { schema: this }),
        'TypeCast',
      );
      return sqlTree.resolveTypeName(cast!.typeName!, this).type.oid;
    } catch {
      return undefined;
    }
  }

  nameOf(kind: ObjectKind, oid: number): string | undefined {
    if (kind === 'regtype') {
      const type = this.typeByOid(oid);
      return type && this.shownType(type);
    }
    if (kind === 'regnamespace') {
      const schema = this.relations.schemas.find((each) => oidOfSchema(each) === oid);
      return schema && quoteIdentifier(schema);
    }
    if (kind === 'regrole') return oid === ownerOid ? quoteIdentifier(this.userName) : undefined;
    if (kind === 'regproc') return namedRoutines.get(oid);
    const own = this.relations.relation(oid) ?? this.relations.index(oid);
    if (own !== undefined) return this.shownName('relation', own);
    const system = [...systemTables().values()].find((table) => table.oid === oid);
    return (
      system && (system.schema === 'pg_catalog' ? system.name : `${system.schema}.${system.name}`)
    );
  }
}
