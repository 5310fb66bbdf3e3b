import {
  databaseNameOf,
  isTemporary,
  sqlSchemaOf,
  type Catalog,
  type CollectionInfo,
  type SqlDatabase,
  type SqlTypeName,
  oidOfCollection,
  CatalogIndex,
  type StoredSql,
  entryWithOid,
  type CollationRef,
  entryOfCollation,
  builtInCollation,
  collationDefinedBy,
} from '@themisdb/catalog';
import { isThemisError, type Abortable } from '@themisdb/base';
import {
  databaseOwner,
  everyRole,
  membershipsOf,
  type Principal,
  rolesNamedBy,
  type Session,
  withoutAuthorization,
} from '@themisdb/database';
import { catalogKey } from '@themisdb/query';
import {
  isInput,
  routinesIn,
  schemasFor,
  sqlTree,
  typeDefinedBy,
  type SqlSchema,
  printStored,
  typeEntryNamed,
  SourceTokens,
  type CollationNames,
  findCollation,
  shownCollation,
  type FixedSetting,
} from '@themisdb/planner';
import {
  collationNames,
  formatType,
  parseQualifiedName,
  qualifiedName,
  quoteIdentifier,
  quoteLiteral,
  recordType,
  routineKindOf,
  sqlError,
  toName,
  typeByName,
  typeByOid,
  types,
  userTypeOf,
  type ObjectKind,
  type pg,
  type RecordField,
  type SqlCatalog,
  type SqlParser,
  type SqlType,
} from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import type { ClusterStatistics } from './monitor.ts';
import { ownerOid, builtInCollationOid, builtInDatabaseOids, databaseOid } from './names/oids.ts';
import { Relations, type Index, type Relation } from './names/relations.ts';
import type { SqlScope } from './scope.ts';
import { searchPathOf, type SearchPath } from './names/search-path.ts';
import {
  respelled,
  type Parse,
  type QualifiedName,
  type Reference,
  type WrittenName,
} from './names/stored-text.ts';
import { systemTables } from './tables/system-tables.ts';
import { databaseOf } from './databases.ts';
import { builtInTypeNamed, listedType, rowTypesOf } from './tables/listed-types.ts';
import { extensionOf } from './extensions.ts';
import { routineByOid, routinesNamed } from './tables/listed-routines.ts';
import { isPredefinedRole } from './session-roles.ts';

/** A name is parsed in one step. This leaves room for a signature with the most parameters. */
const nameLengthMax = 16_384;

/** Callers who see the same collections share an entry. */
const cached = new WeakMap<Catalog, Map<string, Relations>>();
const cachedMax = 256;
const byNamedRole = new CatalogIndex((entry) =>
  rolesNamedBy(entry).concat(entry.access?.creator ?? []),
);
const definedTypes = new WeakMap<CollectionInfo, sqlTree.ModifiedType>();

/** The statement that is running, for the functions that need more than the catalog. */
export interface RunningStatement {
  readonly scope: SqlScope;
  readonly parser: SqlParser;
  readonly transaction?: Transaction | undefined;
  readonly signal?: Abortable | undefined;
  /** Default: the current one of the session. */
  readonly principal?: Principal;
  readonly statistics?: ClusterStatistics | undefined;
  /** See `BoundStatement`. */
  readonly fixedSettings?: readonly FixedSetting[] | undefined;
}

/** The parts of a session that determine the meaning of names. */
export type NameScope = Pick<
  SqlScope,
  'access' | 'parameters' | 'databaseName' | 'engine' | 'temporarySchema' | 'roles'
>;

/** The search path of each session, which all its statements share. */
const lastPaths = new WeakMap<
  NameScope,
  {
    readonly whole: Catalog;
    readonly setting: string;
    readonly principal: Principal;
    readonly path: SearchPath;
  }
>();

/** The catalog as one statement of a session sees it. Routines receive it as `context.catalog`. */
export class SessionCatalog implements SqlCatalog {
  readonly session: Session;
  /** Undefined between statements. */
  readonly statement: RunningStatement | undefined;
  readonly #scope: NameScope;
  readonly #schemaOf: ((statement: RunningStatement) => SqlSchema) | undefined;
  #relations: { readonly whole: Catalog; readonly value: Relations } | undefined;

  constructor(
    scope: NameScope,
    statement?: RunningStatement,
    schemaOf?: (statement: RunningStatement) => SqlSchema,
  ) {
    this.#schemaOf = schemaOf;
    this.session = scope.access;
    this.statement = statement;
    this.#scope = scope;
  }

  /** For the routines that bind stored texts. */
  get bindingSchema(): SqlSchema {
    return this.#schemaOf!(this.statement!);
  }

  get databaseName(): string {
    return this.#scope.databaseName;
  }

  /** The default database has two names, each with an oid. A session sees its own database under those that it has connected with. */
  databaseOf(namespace: string): { readonly name: string; readonly oid: number } {
    const name =
      namespace === this.session.namespace ? this.databaseName : databaseNameOf(namespace);
    const isAlias = name !== databaseNameOf(namespace);
    return { name, oid: isAlias ? builtInDatabaseOids[name]! : databaseOid(this.whole, namespace) };
  }

  get applicationName(): string {
    return this.#scope.parameters.common.applicationName ?? '';
  }

  get userName(): string {
    return this.roles.nameOf(this.statement?.principal ?? this.roles.current);
  }

  get roles(): SqlScope['roles'] {
    return this.#scope.roles;
  }

  /** The names of the roles that the session may know of. The users of other namespaces are not among them. */
  get roleNames(): readonly string[] {
    const { roles, session, whole } = this;
    const named = whole.keys(session.namespace, byNamedRole).map(String).sort();
    const listed = [...roles.all.values()]
      .filter(({ isFromSql }) => isFromSql || roles.isSuperuser)
      .map(({ name }) => name);
    const all = [
      roles.loginName,
      roles.builtInOwner,
      databaseOwner,
      ...membershipsOf(roles.all, roles.loginName, false),
      ...listed,
      ...listed.flatMap((name) => roles.all.get(name)!.memberOf.filter(isPredefinedRole)),
      ...named,
    ];
    return [...new Set(all.map((name) => roles.shown(name)))].filter((name) => name !== everyRole);
  }

  roleName(oid: number): string | undefined {
    return oid === ownerOid
      ? this.roles.builtInOwner
      : this.roleNames.find((name) => this.roles.oidOf(name) === oid);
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
    const setting = this.#scope.parameters.common.searchPath;
    const last = lastPaths.get(this.#scope);
    if (last?.whole === whole && last.setting === setting && last.principal === this.roles.current)
      return last.path;
    const owner = { userName: this.userName, temporarySchema: this.#scope.temporarySchema };
    const path = searchPathOf(setting, owner, whole, this.session.namespace);
    lastPaths.set(this.#scope, { whole, setting, principal: this.roles.current, path });
    return path;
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
    if (!cached.has(whole)) cached.set(whole, new Map());
    const known = cached.get(whole)!;
    const key = `${session.namespace} ${this.usedTemporarySchema} ${catalogKey(visible)}`;
    if (!known.has(key) && known.size >= cachedMax) known.delete(known.keys().next().value!);
    if (!known.has(key))
      known.set(key, new Relations(visible, whole, session.namespace, this.usedTemporarySchema));
    this.#relations = { whole, value: known.get(key)! };
    return this.#relations.value;
  }

  get parse(): Parse {
    return (text) => this.#scope.engine.cache.parser.parse(text)[0]!.tree;
  }

  get hasTokenLimits(): boolean {
    const { database, caller } = this.#scope.access;
    return database.isBrowser(caller);
  }

  /** Finds a table, view, sequence or index. */
  findRelation({ schema, name }: WrittenName): Relation | Index | undefined {
    return schemasFor(schema, this.path)
      .map((each) => this.relations.named({ schema: each, name }))
      .find(Boolean);
  }

  /** Finds a type that is not built in, or by a name such as `_mood` its array type. @throws 3F000 */
  userType(
    name: string,
    schema: string | undefined,
    isStored: boolean = false,
  ): sqlTree.ModifiedType | undefined {
    const entry =
      isStored && schema !== undefined
        ? typeEntryNamed({ schema, name }, this.whole, this.session.namespace)
        : undefined;
    if (
      entry !== undefined &&
      this.session.visibleCatalog(this.whole).reader?.disclosed !== undefined
    )
      return typeDefinedBy(entry);
    const { relations, path } = this;
    if (schema !== undefined) this.#mustSchema(schema);
    const extension = extensionOf(name);
    const builtIn =
      extension !== undefined && schema === this.schemaOfExtension(extension)
        ? typeByName(name)
        : undefined;
    if (builtIn !== undefined) return { type: builtIn, typmod: -1 };
    for (const each of schemasFor(schema, path)) {
      const [type, relation] = [
        relations.typeNamed({ schema: each, name }),
        relations.named({ schema: each, name }),
      ];
      if (type !== undefined) return { type, typmod: -1 };
      if (relation !== undefined && 'kind' in relation && relation.kind !== 'S') {
        const { collection } = relation;
        if (!definedTypes.has(collection)) definedTypes.set(collection, typeDefinedBy(collection));
        return definedTypes.get(collection);
      }
    }
    const element = name.startsWith('_') ? this.userType(name.slice(1), schema) : undefined;
    return element && sqlTree.arrayOfType(element);
  }

  /** Finds the functions of users. As in PostgreSQL, a temporary one has to be qualified. */
  routines(name: string, schema: string | undefined): CollectionInfo[] {
    const schemas = schemasFor(schema, this.path).filter(
      (each) => schema !== undefined || !isTemporary(each),
    );
    return routinesIn(this.whole, this.session.namespace, name, schemas);
  }

  get collationNames(): CollationNames {
    return { ...this.path, catalog: this.whole, namespace: this.session.namespace };
  }

  collationOid(collation: CollationRef): number {
    const entry = entryOfCollation(collation, this.whole, this.session.namespace);
    return entry ? oidOfCollection(entry) : builtInCollationOid(builtInCollation(collation));
  }

  /** By oid: the collations of users, the built-in ones that tables use, and those that are always listed. */
  get collations(): ReadonlyMap<number, CollationRef> {
    const { relations } = this;
    return relations.memo('collations', () => {
      const used = relations.all.flatMap(({ collection: { columns = [], sql } }) => [
        ...columns.map((column) => column.sql?.collation),
        ...(sql?.indexes ?? []).flatMap(({ keys }) => keys.map(({ collation }) => collation)),
      ]);
      const all = [...collationNames(), ...relations.others.map(collationDefinedBy), ...used];
      return new Map(
        all.filter((each) => each !== undefined).map((each) => [this.collationOid(each), each]),
      );
    });
  }

  /** The oid of a type in a signature. */
  oidOfType(name: SqlTypeName): number {
    const listed = name.schema === 'pg_catalog' ? builtInTypeNamed(name.name) : undefined;
    if (listed !== undefined) return name.isArray === true ? listed.arrayOid! : listed.oid;
    const found = this.relations.hasSchema(name.schema) && this.userType(name.name, name.schema);
    return found ? this.relations.typeOid(found) + Number(name.isArray === true) : types.record.oid;
  }

  /** The oids of the input types of a function. */
  inputOids({ sql }: CollectionInfo): number[] {
    return sql!.routine!.parameters.filter(isInput).map(({ type }) => this.oidOfType(type));
  }

  #mustSchema(schema: string): void {
    if (schema !== 'pg_temp' && !this.relations.hasSchema(schema))
      throw sqlError('3F000', `schema "${schema}" does not exist`);
  }

  /** See `SqlSchema.hasRoutines`. */
  hasRoutines(schema: string): boolean {
    if (sqlTree.schemaNames.includes(schema)) return true;
    this.#mustSchema(schema);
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
    if (kind === 'function') return this.routines(written.name, written.schema).map(sqlSchemaOf)[0];
    const found = this.userType(written.name, written.schema);
    return found && (found.domain ?? userTypeOf(found.type))?.schema;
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

  schemaOfExtension(name: string | undefined): string {
    return name === undefined
      ? 'pg_catalog'
      : (this.database.extensions?.find((each) => each.name === name)?.schema ?? 'public');
  }

  /** The schema that has to precede a type, an operator class or a call, if an extension defines it. */
  extensionPrefix(text: string): string {
    const schema = this.schemaOfExtension(extensionOf(text));
    return schema === 'pg_catalog' || this.path.searchPath.includes(schema)
      ? ''
      : `${quoteIdentifier(schema)}.`;
  }

  /** The name of a type as `format_type` gives it. */
  shownType(type: SqlType, typmod?: number): string {
    const definition = userTypeOf(type);
    return definition === undefined
      ? this.extensionPrefix(type.name) + formatType(type, typmod)
      : this.shownName('type', definition) + (type.element ? '[]' : '');
  }

  /** The form of a stored text that the binder takes, and that the system tables have as a `pg_node_tree`. */
  print(text: StoredSql): string {
    return printStored(text, { catalog: this.whole, namespace: this.session.namespace });
  }

  /** Qualifies a call unless the search path finds only the functions of its schema under that name. */
  callSpelling({ name, schema: qualifier }: WrittenName): WrittenName {
    const visible = this.routines(name, undefined).map(sqlSchemaOf);
    if (qualifier === undefined) {
      const isPlain = visible.length === 0 && this.extensionPrefix(`${name}(`) === '';
      return {
        name,
        schema: isPlain ? undefined : this.schemaOfExtension(extensionOf(`${name}(`)),
      };
    }
    const entry = entryWithOid(
      this.whole,
      this.session.namespace,
      sqlTree.markedOverload(qualifier) ?? 0,
    );
    const schema = entry === undefined ? qualifier : sqlSchemaOf(entry);
    const isPlain =
      routineKindOf(name) === undefined &&
      visible.length > 0 &&
      visible.every((each) => each === schema);
    return { name, schema: isPlain ? undefined : schema };
  }

  /** Replaces the oids in literals of types such as `regclass` by names. */
  #withObjectNames(text: string): string {
    if (!/reg(class|proc|type|namespace)/i.test(text)) return text;
    const source = new SourceTokens(text);
    const edits: ReturnType<typeof source.replace<never>>[] = [];
    const { context } = this.bindingSchema;
    sqlTree.walk(this.parse(text), (node) => {
      const { arg, typeName } = sqlTree.nodeAs(node, 'TypeCast') ?? {};
      const { sval, location } = sqlTree.nodeAs(arg, 'A_Const') ?? {};
      if (
        !/^\{?\d/.test(sval?.sval ?? '') ||
        !/^reg(class|proc|procedure|type|namespace)$/.test(sqlTree.namesOf(typeName!.names).at(-1)!)
      )
        return;
      const { type } = sqlTree.resolveTypeName(typeName!);
      const at = source.at(location!);
      edits.push(
        source.replace<never>(
          at,
          at,
          quoteLiteral(type.output(type.input(sval!.sval!, context), context)),
        ),
      );
    });
    return source.apply(edits).join('');
  }

  /** Spells a stored text for the search path of this session. */
  shownStatement(stored: StoredSql): string {
    const text = this.print(stored);
    try {
      return respelled(
        this.#withObjectNames(text),
        this.parse,
        ({ kind, name, schema, isLiteral }) =>
          isLiteral
            ? undefined
            : kind === 'function'
              ? this.callSpelling({ name, schema })
              : schema === undefined
                ? undefined
                : this.#spelling(kind, { schema, name }),
      );
    } catch (error) {
      // The expressions of a collection that was declared over HTTP are in AQL.
      if (isThemisError(error)) return text;
      throw error;
    }
  }

  oidOf(kind: ObjectKind, text: string): number | undefined {
    if (text.length > nameLengthMax)
      throw sqlError('54000', `the name of an object can have at most ${nameLengthMax} characters`);
    const [qualifier] = /^\s*(\w+|"[^"]+")(?=\.[^.]*$)/.exec(text) ?? [];
    if (qualifier !== undefined && (kind === 'regrole' || kind === 'regnamespace'))
      throw sqlError('42602', 'invalid name syntax');
    if (qualifier !== undefined) this.#mustSchema(parseQualifiedName(qualifier)[0]!);
    if (kind === 'regtype') return this.#typeOid(text);
    if (/^reg(proc|oper)/.test(kind)) return this.#routineOid(kind, text);
    const [name, schema] = parseQualifiedName(text).map(toName).reverse() as [string, string?];
    if (kind === 'regnamespace')
      return this.relations.hasSchema(name) ? this.relations.schemaOid(name) : undefined;
    if (kind === 'regrole')
      return this.roleNames.includes(name) ? this.roles.oidOf(name) : undefined;
    if (kind === 'regcollation') {
      const found = findCollation(parseQualifiedName(text), this.collationNames);
      return found === undefined ? undefined : this.collationOid(found);
    }
    if (kind !== 'regclass')
      return (schema ?? 'pg_catalog') === 'pg_catalog' ? dictionaryOids.get(name) : undefined;
    return (
      systemTables().get(`${schema ?? 'pg_catalog'}.${name}`)?.oid ??
      this.findRelation({ schema, name })?.oid
    );
  }

  #typeOid(text: string): number | undefined {
    try {
      const typeName = sqlTree.nodeAs(
        sqlTree.parseExpression(`NULL::${text}`, this.parse),
        'TypeCast',
      )!.typeName!;
      const [name, schema] = sqlTree.namesOf(typeName.names).reverse() as [string, string?];
      const relation = this.findRelation({ schema, name });
      const listed =
        ((schema ?? 'pg_catalog') === 'pg_catalog' ? builtInTypeNamed(name) : undefined) ??
        (relation && 'kind' in relation ? rowTypesOf(relation)[0] : undefined);
      if (listed === undefined) return sqlTree.resolveTypeName(typeName, this).type.oid;
      return typeName.arrayBounds === undefined ? listed.oid : listed.arrayOid || undefined;
    } catch {
      return undefined;
    }
  }

  /** `regprocedure` and `regoperator` have the types of the parameters, and their siblings only a name. */
  #routineOid(kind: ObjectKind, text: string): number | undefined {
    const list = /\((.*)\)\s*$/s.exec(text)?.[1];
    const [, name = ''] = /^(?:pg_catalog\.)?"?([^"(]*)"?(?:\((.*)\))?$/s.exec(text.trim()) ?? [];
    const [own, schema] = kind.startsWith('regproc')
      ? parseQualifiedName(text.split('(')[0]!).reverse()
      : [];
    const defined = this.routines(own ?? '', schema).map((each) => ({
      oid: oidOfCollection(each),
      parameters: this.inputOids(each),
      isOperator: false,
    }));
    const found = [...routinesNamed(name.trim().toLowerCase()), ...defined].filter(
      ({ isOperator }) => isOperator === kind.startsWith('regoper'),
    );
    if (kind === 'regproc' || kind === 'regoper') {
      if (found.length > 1)
        throw sqlError(
          '42725',
          `more than one ${kind === 'regproc' ? 'function' : 'operator'} named "${name}"`,
        );
      return list === undefined ? found[0]?.oid : undefined;
    }
    if (list === undefined) throw sqlError('22P02', 'expected a left parenthesis');
    const wanted = list
      .split(',', 100)
      .filter((each) => !/^(none)?$/i.test(each.trim()))
      .map((each) => this.#typeOid(each) ?? 0)
      .join();
    return found.find(({ parameters }) => parameters.join() === wanted)?.oid;
  }

  /** Like `shownType`, for any type in `pg_type`. */
  typeName(oid: number, typmod?: number): string | undefined {
    const type = this.relations.containing(oid) ? undefined : this.typeByOid(oid);
    if (type !== undefined) return this.shownType(type, typmod);
    const listed = listedType(oid, this.relations);
    if (listed?.element !== undefined) return `${this.typeName(listed.element.oid)}[]`;
    return (
      listed &&
      (listed.relationOid === undefined || listed.schema === 'pg_catalog'
        ? quoteIdentifier(listed.name)
        : this.shownName('relation', listed))
    );
  }

  nameOf(kind: ObjectKind, oid: number): string | undefined {
    if (kind === 'regcollation') {
      const found = this.collations.get(oid);
      return found && shownCollation(found, this.collationNames);
    }
    if (kind === 'regtype') return this.typeName(oid);
    if (kind === 'regnamespace') {
      const schema = this.relations.schemaName(oid);
      return schema && quoteIdentifier(schema);
    }
    if (kind === 'regrole') return this.roleName(oid) && quoteIdentifier(this.roleName(oid)!);
    if (/^reg(proc|oper)/.test(kind)) {
      const entry = this.relations.routine(oid);
      if (entry !== undefined) {
        const shown = this.shownName('function', {
          schema: sqlSchemaOf(entry),
          name: entry.sql!.routine!.name,
        });
        return kind === 'regproc'
          ? shown
          : `${shown}(${this.inputOids(entry)
              .map((each) => this.typeName(each))
              .join()})`;
      }
      const { name, parameters = [], isOperator } = routineByOid(oid) ?? {};
      if (name === undefined) return undefined;
      if (kind === 'regproc' || kind === 'regoper')
        return routinesNamed(name).length > 1 ? `pg_catalog.${name}` : name;
      return `${name}(${isOperator && parameters.length === 1 ? 'NONE,' : ''}${parameters.map((each) => this.typeName(each)).join()})`;
    }
    if (kind !== 'regclass')
      return [...dictionaryOids]
        .filter(([, each]) => each === oid)
        .map(([name]) => quoteIdentifier(name))[0];
    const own = this.relations.relation(oid) ?? this.relations.index(oid);
    if (own !== undefined) return this.shownName('relation', own);
    const system = [...systemTables().values()].find((table) => table.oid === oid);
    return (
      system && (system.schema === 'pg_catalog' ? system.name : `${system.schema}.${system.name}`)
    );
  }
}

const dictionaryOids: ReadonlyMap<string, number> = new Map([
  ['simple', 3765],
  ['english_stem', 13_164],
]);

/** Resolves the type of a parameter or a variable, which can be `table.column%TYPE`. */
export function declaredTypeOf(
  typeName: pg.TypeName,
  catalog: SessionCatalog,
): sqlTree.ModifiedType & Pick<RecordField, 'collation'> {
  const parts = sqlTree.namesOf(typeName.names).reverse();
  const column = typeName.pct_type === true ? parts.shift() : undefined;
  const [name = '', schema] = parts;
  const system = systemTables().get(`${schema ?? 'pg_catalog'}.${name}`)?.columns;
  if (column === undefined)
    return system
      ? { type: recordType(system), typmod: -1 }
      : sqlTree.resolveTypeName(typeName, catalog);
  const fields: readonly RecordField[] | undefined =
    system ?? catalog.userType(name, schema)?.type.fields;
  if (fields === undefined) throw sqlError('42P01', `relation "${name}" does not exist`);
  const {
    type,
    typmod = -1,
    domain,
    collation,
  } = fields.find((each) => each.name === column) ?? {};
  if (type === undefined)
    throw sqlError('42703', `column "${column}" of relation "${name}" does not exist`);
  return { type, typmod, domain, collation };
}
