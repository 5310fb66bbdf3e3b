import { mayUse, type Value } from '@themisdb/base';
import { collectionNameOf, sqlNameOf } from '@themisdb/models';
import {
  findRelation,
  mustRelation,
  sqlTree,
  type RelationName,
  type SqlSchema,
} from '@themisdb/query';
import { sqlError, unsupported, type ParsedStatement, type pg } from '@themisdb/sql';
import type { CollectionInfo, CollectionSpec } from '@themisdb/storage';
import { mustBeAllowed } from '../../access/permission.ts';
import { Collections } from '../../collections/collections.ts';
import type { Session } from '../../session/session.ts';
import { bindingSchema, contextOf } from '../catalog/binding-schema.ts';
import type { Relations } from '../catalog/relations.ts';
import type { RunningStatement, SessionCatalog } from '../catalog/session-catalog.ts';
import { SourceText } from './source-text.ts';

export type RelationKind = 'table' | 'view' | 'sequence';

export function kindOf({ sql }: CollectionInfo): RelationKind {
  return sql?.view ? 'view' : sql?.sequence ? 'sequence' : 'table';
}

/** Runs a statement of the same session in a transaction of its own. */
export type RunStatement = (
  statement: ParsedStatement,
) => Promise<{ readonly rows: readonly (readonly Value[])[]; readonly count: number }>;

const nameLengthMax = 63;

/** The services of one schema change. */
export class Ddl {
  readonly statement: ParsedStatement;
  readonly session: Session;
  readonly collections: Collections;
  readonly run: RunStatement;
  readonly #running: RunningStatement;
  readonly #catalog: SessionCatalog;
  #source: SourceText | undefined;

  constructor(statement: ParsedStatement, running: RunningStatement, run: RunStatement) {
    this.statement = statement;
    this.session = running.scope.session;
    this.collections = new Collections(this.session);
    this.run = run;
    this.#running = running;
    this.#catalog = contextOf(running).catalog;
  }

  /** Has the current catalog, which the earlier steps of the statement have changed. */
  get schema(): SqlSchema {
    return bindingSchema(this.#running, this.session.catalog);
  }

  get relations(): Relations {
    return this.#catalog.relations;
  }

  get source(): SourceText {
    return (this.#source ??= new SourceText(this.statement, this.schema));
  }

  /** All collections of the namespace, also those that the caller may not see. They can depend on a visible one. */
  get everyCollection(): readonly CollectionInfo[] {
    return this.session.database.store.catalog().collections(this.session.namespace);
  }

  parse(text: string): ParsedStatement {
    return this.#running.parser.parse(text)[0]!;
  }

  notice(message: string, sqlstate: string = '00000'): void {
    this.#running.scope.notice('NOTICE', sqlstate, message);
  }

  /** @throws 42501, and 55000 while a rolling upgrade is not finalized. */
  mustManage(collection: string): void {
    const { database, caller } = this.session;
    mustBeAllowed(caller, 'collection:manage', database.isAllowed, collection);
    if (!mayUse(database.env, 'sqlDefinitions'))
      throw sqlError(
        '55000',
        'SQL cannot change the schema before the upgrade of the cluster is finalized',
        { hint: 'Run themisdb upgrade finalize.' },
      );
  }

  /** Finds a relation that the statement changes. Returns undefined, with a notice, if it may be missing and is. */
  target(
    name: RelationName,
    kinds: readonly RelationKind[],
    mayBeMissing: boolean = false,
  ): CollectionInfo | undefined {
    const { schema } = this;
    if (schema.systemTable(name.schemaname ?? 'pg_catalog', name.relname!) !== undefined)
      throw sqlError('42501', `permission denied: "${name.relname}" is a system catalog`);
    const collection = mayBeMissing ? findRelation(name, schema) : mustRelation(name, schema);
    if (collection === undefined) {
      this.notice(`${kinds[0]} "${name.relname}" does not exist, skipping`);
      return undefined;
    }
    if (!kinds.includes(kindOf(collection)))
      throw sqlError('42809', `"${name.relname}" is not a ${kinds[0]}`);
    this.mustManage(collection.name);
    return collection;
  }

  /** Checks the name of a new relation. Returns false, with a notice, if it may exist and does. */
  isNew(
    { schemaname = 'public', relname, relpersistence, location }: pg.RangeVar,
    mayExist: boolean = false,
  ): boolean {
    if (relpersistence === 't')
      throw unsupported(
        'a temporary table',
        'Create an ordinary table and drop it afterwards, or use WITH.',
        location,
      );
    if (schemaname !== 'public')
      throw sqlTree.schemaNames.includes(schemaname)
        ? sqlError('42501', `permission denied to create "${schemaname}.${relname}"`)
        : sqlError('3F000', `schema "${schemaname}" does not exist`, { location });
    if (this.relations.named(relname!) === undefined) return true;
    if (!mayExist) throw sqlError('42P07', `relation "${relname}" already exists`);
    this.notice(`relation "${relname}" already exists, skipping`, '42P07');
    return false;
  }

  /** Makes a name as PostgreSQL does, such as `orders_customer_id_fkey`. */
  freeName(parts: readonly string[], label: string, isTaken: (name: string) => boolean): string {
    for (let n = 0; ; n++) {
      const suffix = `_${label}${n === 0 ? '' : n}`;
      const name = parts.join('_').slice(0, nameLengthMax - suffix.length) + suffix;
      if (!isTaken(name) && this.relations.named(name) === undefined) return name;
    }
  }

  async create(name: string, spec: Omit<CollectionSpec, 'name'>): Promise<CollectionInfo> {
    const stored = collectionNameOf(name);
    const sql = { ...spec.sql, name: stored === name ? undefined : name };
    return (await this.collections.create({ ...spec, name: stored, sql })).collection;
  }

  /** The name of a collection in a message, unless the caller may not see it. */
  shown(collection: CollectionInfo): string {
    return this.session.catalog.byId(collection.id) === undefined
      ? `a ${kindOf(collection)}`
      : `${kindOf(collection)} ${sqlNameOf(collection)}`;
  }
}

/** The options of WITH (…) and the like, as text. An option without a value is `true`. */
export function optionsOf(nodes: readonly pg.Node[] | undefined): Map<string, string> {
  const textOf = (arg: pg.Node | undefined): string => {
    if (arg === undefined) return 'true';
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
  return /^(t|true|on|yes|1)$/i.test(option ?? '');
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
