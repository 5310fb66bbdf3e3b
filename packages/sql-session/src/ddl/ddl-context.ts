import { utf8Encode, type TimeSlice, type Value } from '@themisdb/base';
import {
  Collections,
  everyCollection,
  everyRole,
  loginOf,
  publicSchemaName,
  mustBeAllowed,
  type Session,
  needsFence,
  rolesNamedBy,
} from '@themisdb/database';
import {
  isWholeByDefault,
  collectionNameOf,
  collectionNamesOf,
  isTemporary,
  namespaceOfDatabase,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  type CollectionSpec,
  type ObjectAccess,
  type SqlDefinition,
  type CatalogIndex,
  type CatalogKey,
  type PartKind,
  byOid,
  oidOfPart,
  type Definition,
  type Dependent,
  type StoredSql,
  dependentsOf,
  entryWithOid,
  oidOfCollection,
  hasAuditOption,
} from '@themisdb/catalog';
import {
  findRelation,
  mustRelation,
  sqlTree,
  type CodeVariables,
  type RelationName,
  type SqlSchema,
  type StoreOptions,
  storeSql,
} from '@themisdb/planner';
import {
  normalizeSql,
  sqlError,
  tryParseBoolean,
  unsupported,
  type ParsedStatement,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { bindingSchema, contextOf } from '../system-catalog/names/binding-schema.ts';
import type { Relations } from '../system-catalog/names/relations.ts';
import type { RunningStatement, SessionCatalog } from '../system-catalog/session-catalog.ts';
import type { QualifiedName } from '../system-catalog/names/stored-text.ts';
import { accessOfNew, mayCreateIn } from './access/access-lists.ts';
import { SourceText } from './source-text.ts';
import { parsePrinted } from '../plpgsql/sql-body.ts';

export type RelationKind = 'table' | 'view' | 'materialized view' | 'sequence';
export const anyRelation: readonly RelationKind[] = [
  'table',
  'view',
  'materialized view',
  'sequence',
];

export function qualifiedNameOf(collection: CollectionInfo): QualifiedName {
  return {
    schema: sqlSchemaOf(collection),
    name: (collection.sql?.routine ?? collection.sql?.collation)?.name ?? sqlNameOf(collection),
  };
}

/** Runs a statement of the same session as part of the schema change. */
export type RunStatement = (
  statement: ParsedStatement,
) => Promise<{ readonly rows: readonly (readonly Value[])[]; readonly count: number }>;

/** These are injected, because dropping objects and changing tables call each other. */
interface Cascades {
  forgetPartition(table: CollectionInfo, ddl: Ddl): Promise<void>;
  dropDependents(dependents: readonly Dependent[], ddl: Ddl): Promise<void>;
}

const accessLengthMax = 256 * 1024;
const nameLengthMax = 63;

/** The services of one schema change. */
export class Ddl {
  /** In stored code, CREATE TABLE AS can use variables, whose types are `declared`. */
  readonly statement: ParsedStatement & {
    readonly variables?: CodeVariables;
    readonly declared?: readonly (SqlType | undefined)[];
  };
  readonly session: Session;
  readonly collections: Collections;
  readonly run: RunStatement;
  readonly cascades: Cascades;
  /** Resolves names as the session does. */
  readonly names: SessionCatalog;
  readonly #running: RunningStatement;
  #source: SourceText | undefined;
  #slice: TimeSlice | undefined;

  constructor(
    statement: Ddl['statement'],
    running: RunningStatement,
    run: RunStatement,
    cascades: Cascades,
  ) {
    this.cascades = cascades;
    this.statement = statement;
    this.session = running.scope.access;
    this.collections = new Collections(this.session, { handlesDependents: false });
    this.run = run;
    this.#running = running;
    this.names = contextOf(running).catalog;
  }

  /** Has the current catalog, which the earlier steps of the statement have changed. */
  get schema(): SqlSchema {
    return { ...bindingSchema(this.#running, this.session.catalog), isDefinition: true };
  }

  /** Lets other requests run. Call it between the parts of a statement, each of which can take long to bind. */
  pause(): Promise<void> | undefined {
    return (this.#slice ??= this.session.timeSlice()).next();
  }

  /** Like `Array.map`, with a `pause` before each item. */
  async map<Item, Result>(items: Iterable<Item>, work: (item: Item) => Result): Promise<Result[]> {
    const results: Result[] = [];
    for (const item of items) {
      await this.pause();
      results.push(work(item));
    }
    return results;
  }

  get scope(): RunningStatement['scope'] {
    return this.#running.scope;
  }

  get relations(): Relations {
    return this.names.relations;
  }

  get source(): SourceText {
    return (this.#source ??= new SourceText(this.statement, this.names.parse));
  }

  /** All collections of the namespace, also those that the caller may not see. They can depend on a visible one. */
  get everyCollection(): readonly CollectionInfo[] {
    return this.session.schema.catalog().collections(this.session.namespace);
  }

  /** Those of `everyCollection` that have a key. */
  lookup(index: CatalogIndex, key?: CatalogKey): readonly CollectionInfo[] {
    return this.session.schema.catalog().lookup(this.session.namespace, index, key);
  }

  parse(text: string): ParsedStatement {
    return this.#running.parser.parse(text)[0]!;
  }

  /** Parses a statement that contains results of `names.print`. */
  parseStored(text: string): ParsedStatement {
    return parsePrinted(text, this.#running.parser);
  }

  /** Binds an expression of a definition, which `bind` checks as its later users do. See `storeSql`. */
  storeExpression(
    text: string,
    options: Pick<StoreOptions, 'own' | 'isPrinted'>,
    bind: (node: pg.Node, schema: SqlSchema) => unknown,
  ): StoredSql {
    return storeSql(text, {
      ...options,
      schema: this.schema,
      prefix: 'SELECT WHERE ',
      bind: (tree, schema) => bind(sqlTree.nodeAs(tree, 'SelectStmt')!.whereClause!, schema),
    });
  }

  dependentsOf(object: CollectionInfo): Dependent[] {
    return dependentsOf(object, this.session.schema.catalog());
  }

  /** The present definition of an object, unless the statement has dropped it. */
  current(object: CollectionInfo): CollectionInfo | undefined {
    return entryWithOid(this.session.schema.catalog(), object.namespace, oidOfCollection(object));
  }

  notice(message: string, sqlstate: string = '00000'): void {
    this.#running.scope.notice('NOTICE', sqlstate, message);
  }

  /** The stored name of a role. @throws 42704 */
  role(spec: pg.RoleSpec, mayBePublic: boolean = false): string {
    const name = this.scope.roles.written(spec, this.scope.setting('session_authorization')!);
    const found = mayBePublic && name === everyRole ? name : this.scope.roles.stored(name);
    if (found === undefined) throw sqlError('42704', `role "${name}" does not exist`);
    return found;
  }

  /** Changes the owner, the grants or the policies of an object. The caller has checked the permission. */
  async changeAccess(
    { namespace, name }: Pick<CollectionInfo, 'namespace' | 'name'>,
    change: ObjectAccess,
  ): Promise<void> {
    const { schema } = this.session;
    const old = schema.catalog().find(namespace, name)!;
    const access = { ...old.access, ...change };
    if (JSON.stringify(access) !== JSON.stringify(old.access ?? {}))
      await this.#storeAccess(old, access);
    this.scope.roles.needsFence ||= needsFence(old, { ...old, access }, schema.catalog());
  }

  async #storeAccess(old: CollectionInfo, access: ObjectAccess): Promise<void> {
    if (JSON.stringify(access).length > accessLengthMax)
      throw sqlError('54000', `"${sqlNameOf(old)}" has too many grants or policies`, {
        hint: 'Grant the privileges to a role, and make the users its members.',
      });
    const named = rolesNamedBy(old);
    await this.scope.roles.dependOn(
      rolesNamedBy({ ...old, access }).filter((each) => !named.includes(each)),
    );
    await this.session.schema.alterCollection(old, { access });
    this.auditAccess();
  }

  auditAccess(): void {
    const { roles } = this.scope;
    const text = normalizeSql(this.statement.text).slice(0, 1000);
    if (roles.statements.at(-1) !== text) roles.statements = [...roles.statements, text];
  }

  /** The owner of a table must neither escape the audit log nor fill it. The change is itself audited. @throws 42501 */
  mustChangeAudit(): void {
    mustBeAllowed(this.session.caller, 'audit:read', this.session.isAllowed);
    this.scope.roles.mustRunTrustedCode();
    this.auditAccess();
  }

  /**
   * Code can come to run as the owner of any object that its author may change. A role that may change all objects therefore
   * needs all rights on their data. @throws 42501
   */
  mustWriteCode(): void {
    const { caller, privileges, namespace } = this.session;
    if (
      privileges.hasRight(caller.principal, { permission: 'collection:manage', namespace }) &&
      !privileges.ownsDatabase(caller)
    )
      throw sqlError(
        '42501',
        'permission denied to change functions, views, triggers or policies',
        {
          hint: 'With the permission collection:manage, this also needs entity:read, entity:write and encrypted:read.',
        },
      );
  }

  /** A function must not become trusted through another role's code that a superuser happens to run. */
  #mustWriteRoutine(): void {
    const { caller, privileges } = this.session;
    this.mustWriteCode();
    if (privileges.hasSuperuserRole(caller.principal)) this.scope.roles.mustRunTrustedCode();
  }

  #mustCreate({ schema, name }: QualifiedName): void {
    const { session } = this;
    const isSchema = name === '';
    if (isTemporary(schema)) this.scope.roles.mustNotBeRestricted('create temporary table');
    if (
      isSchema && schema === 'public'
        ? this.#manages(publicSchemaName)
        : mayCreateIn(isSchema ? 'pg_catalog' : schema, session)
    )
      return;
    if (
      session.isAllowed(session.caller.principal, {
        permission: 'collection:manage',
        namespace: session.namespace,
      })
    )
      return;
    throw sqlError(
      '42501',
      `permission denied for ${isSchema ? `database ${this.scope.databaseName}` : `schema ${schema}`}`,
      { hint: 'The role needs the privilege CREATE on it.' },
    );
  }

  /**
   * @param privilege The letter of a privilege that is enough without owning the object.
   * @throws 42501, or 55006 if the transaction has a pending violation of one of the table's constraints.
   */
  mustManage(collection: string, privilege?: string): void {
    const { caller, privileges, namespace, schema } = this.session;
    const object = schema.catalog().find(namespace, collection);
    // `create` and `redefine` check the schema of a new name.
    const isGranted =
      object === undefined
        ? privileges.isSqlRole(caller.principal) || privileges.holdsAnywhere(caller, 'C')
        : sqlSchemaOf(object) === this.scope.temporarySchema ||
          (privilege !== undefined && privileges.has(caller.principal, object, privilege));
    // An owner can have revoked the privilege from itself.
    if (!isGranted && privilege !== undefined && object?.access?.ownerPrivileges !== undefined)
      throw sqlError('42501', `permission denied for table ${sqlNameOf(object)}`);
    if (!isGranted && object?.sql?.kind === 'function' && !this.#manages(collection))
      throw sqlError('42501', `must be owner of function ${object.sql.routine.name}`);
    if (!isGranted) mustBeAllowed(caller, 'collection:manage', privileges.isAllowed, collection);
    if (object !== undefined && privilege !== undefined) this.#mustSpareOthers(object, privilege);
    if (object?.sql?.kind === 'function') this.#mustWriteRoutine();
    if (object !== undefined && sqlKindOf(object) === 'view') this.mustWriteCode();
    if (this.#running.transaction?.constraints.involves(collection) === true)
      throw sqlError(
        '55006',
        `cannot change "${collection}" because it has pending trigger events`,
        { hint: 'Run SET CONSTRAINTS ALL IMMEDIATE first.' },
      );
  }

  /**
   * GRANT ALL includes TRIGGER and TRUNCATE, which bypass row-level security: a trigger runs with the claims of its caller,
   * and TRUNCATE ignores policies. The holder of a token can use them only through code that runs as another role.
   */
  #mustSpareOthers(table: CollectionInfo, privilege: string): void {
    const { caller, privileges, database } = this.session;
    const { principal } = caller;
    const isTrigger = privilege === 't';
    if (
      (isTrigger || table.access?.hasRowSecurity === true) &&
      database.isBrowser(caller) &&
      !isTemporary(table.name) &&
      !this.#manages(table.name) &&
      privileges.mayBecome(loginOf(principal), this.scope.roles.nameOf(principal))
    )
      throw sqlError('42501', `permission denied for table ${sqlNameOf(table)}`, {
        detail: `The holder of a token cannot ${isTrigger ? 'create a trigger on a table that others use' : 'truncate a table with row-level security'}.`,
        hint: "Run the statement as the table's owner.",
      });
  }

  /** @throws 42501 unless the caller may change every object of the database. */
  mustManageAll(): void {
    const { caller, privileges } = this.session;
    mustBeAllowed(caller, 'collection:manage', privileges.isAllowed, everyCollection);
  }

  /** Like `mustManage`, for an object that changes along with the one that the statement names. The caller may not see it. */
  mustManageDependent(dependent: CollectionInfo): void {
    if (sqlSchemaOf(dependent) !== this.scope.temporarySchema && !this.#manages(dependent.name))
      throw sqlError(
        '42501',
        `must be owner of ${this.shown(dependent)}, which this statement would change too`,
        {
          hint: 'Run the statement as a member of both owners, or as a superuser.',
        },
      );
    this.mustManage(dependent.name);
  }

  #manages(collection: string): boolean {
    const { caller, privileges, namespace } = this.session;
    return privileges.isAllowed(caller.principal, {
      permission: 'collection:manage',
      namespace,
      collection,
    });
  }

  /** Finds a relation that the statement changes. Returns undefined, with a notice, if it may be missing and is. */
  target(
    name: RelationName,
    kinds: readonly RelationKind[],
    mayBeMissing: boolean = false,
    privilege?: string,
  ): CollectionInfo | undefined {
    const { schema } = this;
    if (schema.systemTable(name.schemaname ?? 'pg_catalog', name.relname!) !== undefined)
      throw sqlError('42501', `permission denied: "${name.relname}" is a system catalog`);
    const collection = mayBeMissing ? findRelation(name, schema) : mustRelation(name, schema);
    if (collection === undefined) {
      this.notice(`${kinds[0]} "${name.relname}" does not exist, skipping`);
      return undefined;
    }
    if (isTemporary(collection.name) && sqlSchemaOf(collection) !== this.scope.temporarySchema)
      throw sqlError('0A000', 'cannot alter temporary tables of other sessions');
    if (!kinds.some((kind) => kind === sqlKindOf(collection)))
      throw sqlError('42809', `"${name.relname}" is not a ${kinds[0]}`);
    this.mustManage(collection.name, privilege);
    return collection;
  }

  /** Returns the schema that a name stands for, if objects can be created in it. @throws 3F000, 42501 */
  mustSchema(name: string, location?: number): string {
    const { temporarySchema, existing } = this.names.path;
    if (name === 'pg_temp' || name === temporarySchema) {
      if (temporarySchema !== undefined) return temporarySchema;
      throw unsupported(
        'a temporary object outside a PostgreSQL connection',
        'Create an ordinary table and drop it afterwards, or use WITH.',
        location,
      );
    }
    if (name === 'pg_catalog' || name === 'information_schema')
      throw sqlError('42501', `permission denied for schema ${name}`);
    if (!existing.has(name) || isTemporary(name))
      throw sqlError('3F000', `schema "${name}" does not exist`, { location });
    return name;
  }

  /** Checks the first of the three parts of a name. @throws 0A000 */
  mustBeOwnDatabase(name: string | undefined): void {
    if (name !== undefined && namespaceOfDatabase(name) !== this.session.namespace)
      throw sqlError('0A000', `cross-database references are not implemented: "${name}"`);
  }

  /** Determines the schema of a new object. */
  place(name: pg.RangeVar): QualifiedName {
    const { catalogname, schemaname, relname, relpersistence, location } = name;
    this.mustBeOwnDatabase(catalogname);
    const written = schemaname ?? (relpersistence === 't' ? 'pg_temp' : this.names.path.listed[0]);
    if (written === undefined)
      throw sqlError('3F000', 'no schema has been selected to create in', { location });
    const schema = this.mustSchema(written, location);
    if (relpersistence === 't' && !isTemporary(schema))
      throw sqlError('42P16', 'cannot create temporary relation in non-temporary schema', {
        location,
      });
    if (
      !this.session.privileges.isSqlRole(this.session.caller.principal) ||
      !mayCreateIn(schema, this.session)
    )
      this.mustManage(this.storageNames({ schema, name: relname! }).name);
    return { schema, name: relname! };
  }

  /** Checks the name of a new relation. Returns false, with a notice, if it may exist and does. */
  isNew(relation: QualifiedName, mayExist: boolean = false): boolean {
    const { name } = relation;
    if (this.relations.typeNamed(relation) !== undefined)
      throw sqlError('42710', `type "${name}" already exists`);
    if (this.relations.named(relation) === undefined) return true;
    if (!mayExist) throw sqlError('42P07', `relation "${name}" already exists`);
    this.notice(`relation "${name}" already exists, skipping`, '42P07');
    return false;
  }

  /** Makes a name for a part of a table as PostgreSQL does, such as `orders_customer_id_fkey`. */
  freeName(
    { schema, name: table, old }: QualifiedName & { readonly old?: CollectionInfo | undefined },
    parts: readonly string[],
    label: string,
    isTaken: (name: string) => boolean = () => false,
  ): string {
    for (let n = 0; ; n++) {
      const suffix = `_${label}${n === 0 ? '' : n}`;
      // The longer of the two halves is shortened first.
      const halves = (parts.length === 0 ? [table] : [table, parts.join('_')]).map((each) =>
        Array.from(each).slice(0, nameLengthMax),
      );
      const joined = (): string => halves.map((each) => each.join('')).join('_') + suffix;
      while (utf8Encode(joined()).length > nameLengthMax)
        halves.at(halves[0]!.length > halves.at(-1)!.length ? 0 : -1)!.pop();
      const name = joined();
      const isUsual = this.storageNames({ schema, name }).name === collectionNameOf(name, schema);
      const found = this.relations.named({ schema, name });
      // The statement may have dropped an index of its own table, which `isTaken` knows.
      const isOwn =
        label !== 'seq' &&
        found !== undefined &&
        old?.sql?.indexes?.some((each) => each.name === name) === true;
      if (isUsual && !isTaken(name) && (found === undefined || isOwn)) return name;
    }
  }

  /** Returns the name of the collection for an object, and the part of its definition that has the name in SQL. */
  storageNames({ schema, name }: QualifiedName): {
    readonly name: string;
    readonly sql: Pick<SqlDefinition, 'name' | 'schema'>;
  } {
    const candidates = collectionNamesOf(name, schema);
    const found = candidates.map((each) =>
      this.session.schema.catalog().find(this.session.namespace, each),
    );
    const own = found.find(
      (each) => each && sqlNameOf(each) === name && sqlSchemaOf(each) === schema,
    );
    const stored = own?.name ?? candidates[found.indexOf(undefined)] ?? candidates[0]!;
    return {
      name: stored,
      sql: {
        name: stored === name ? undefined : name,
        schema: schema === 'public' ? undefined : schema,
      },
    };
  }

  takeOids(object: QualifiedName, count: number): Promise<number> {
    const { namespace, schemaTransaction } = this.session;
    return schemaTransaction!.schema!.takeOids(
      { namespace, name: this.storageNames(object).name },
      count,
    );
  }

  /** Gives a part that the statement has renamed the oid that it had in `old`. */
  async keepOid(
    old: CollectionInfo,
    kinds: readonly PartKind[],
    from: string,
    to: string,
  ): Promise<void> {
    const table = this.lookup(byOid, old.oid)[0]!;
    const partOids = { ...table.partOids };
    const renamed = kinds.filter(
      (kind) =>
        old.partOids?.[`${kind}:${from}`] &&
        partOids[`${kind}:${to}`] &&
        !partOids[`${kind}:${from}`],
    );
    for (const kind of renamed) partOids[`${kind}:${to}`] = oidOfPart(old, `${kind}:${from}`);
    if (renamed.length > 0) await this.session.schema.alterCollection(table, { partOids });
  }

  async create(object: QualifiedName, spec: Omit<CollectionSpec, 'name'>): Promise<CollectionInfo> {
    const { name, sql } = this.storageNames(object);
    const definition: SqlDefinition = { ...spec.sql, ...sql };
    this.#mustCreate(object);
    if (definition.kind === 'function') this.#mustWriteRoutine();
    if (definition.view !== undefined) this.mustWriteCode();
    if (hasAuditOption({ sql: definition })) this.mustChangeAudit();
    const access = accessOfNew(
      { namespace: this.session.namespace, name, sql: definition },
      this.session,
    );
    await this.scope.roles.dependOn(rolesNamedBy({ access, sql: definition }));
    // A collection of another model is the same, whichever interface has created it.
    const isPlain =
      spec.columns === undefined && Object.values(definition).every((each) => each === undefined);
    return (
      await this.collections.create({
        ...spec,
        isWhole:
          spec.isWhole ?? (this.session.database.store.wholeBytesMax > 0 && isWholeByDefault(spec)),
        name,
        access,
        sql: isPlain ? undefined : definition,
      })
    ).collection;
  }

  /** Changes parts of a definition that affect neither the rows nor the compiled expressions. `to` is a new name. */
  redefine(
    old: CollectionInfo,
    { columns, sql }: Definition,
    to?: QualifiedName,
  ): Promise<CollectionInfo> {
    if (to !== undefined) this.#mustCreate(to);
    const names = to && this.storageNames(to);
    return this.collections.alter(old.name, {
      name: names?.name,
      columns,
      sql: { definition: { ...old.sql, ...sql, ...names?.sql } as SqlDefinition },
    });
  }

  /** The name of a collection in a message, unless the caller may not see it. */
  shown(collection: CollectionInfo): string {
    return this.session.catalog.byId(collection.id) === undefined
      ? `a ${sqlKindOf(collection)}`
      : `${sqlKindOf(collection)} ${qualifiedNameOf(collection).name}`;
  }
}

/** The options of WITH (…) and the like, as text. An option without a value is `true`. */
export function optionsOf(nodes: readonly pg.Node[] | undefined): Map<string, string> {
  const textOf = (arg: pg.Node | undefined): string => {
    if (arg === undefined) return 'true';
    if ('List' in arg) return textOf(arg.List.items?.[0]);
    if ('TypeName' in arg) return sqlTree.namesOf(arg.TypeName.names).at(-1)!;
    if ('Integer' in arg) return String(arg.Integer.ival ?? 0);
    if ('Boolean' in arg) return String(arg.Boolean.boolval ?? false);
    return 'Float' in arg ? arg.Float.fval! : (sqlTree.nodeAs(arg, 'String')?.sval ?? '');
  };
  return new Map(
    sqlTree.nodesAs(nodes, 'DefElem').map(({ defname, arg }) => [defname!, textOf(arg)]),
  );
}

export function isOn(option: string | undefined): boolean {
  return tryParseBoolean(option ?? '') === true;
}

/** Turns the parts of a qualified name into the name of a relation. */
export function relationNameOf(parts: readonly string[]): RelationName {
  const [relname, schemaname, catalogname] = parts.toReversed();
  return {
    relname: relname!,
    ...(schemaname && { schemaname }),
    ...(catalogname && { catalogname }),
  };
}

/** The name of the object in DROP, COMMENT and similar statements. */
export function objectNameOf(object: pg.Node): RelationName {
  const parts =
    'TypeName' in object
      ? object.TypeName.names
      : 'String' in object
        ? [object]
        : sqlTree.itemsOf(object);
  return relationNameOf(sqlTree.namesOf(parts));
}

const objectWords: Readonly<Partial<Record<pg.ObjectType, string>>> = {
  OBJECT_MATVIEW: 'MATERIALIZED VIEW',
  OBJECT_FDW: 'FOREIGN DATA WRAPPER',
  OBJECT_OPCLASS: 'OPERATOR CLASS',
  OBJECT_OPFAMILY: 'OPERATOR FAMILY',
  OBJECT_STATISTIC_EXT: 'STATISTICS',
  OBJECT_LARGEOBJECT: 'LARGE OBJECT',
  OBJECT_ATTRIBUTE: 'TYPE',
  OBJECT_DOMCONSTRAINT: 'DOMAIN',
};

/** The words for a kind of object in SQL. */
export function objectWord(type: pg.ObjectType | undefined): string {
  return (
    objectWords[type!] ??
    type!.replace('OBJECT_', '').replace(/^TS/, 'TEXT SEARCH ').replaceAll('_', ' ')
  );
}
