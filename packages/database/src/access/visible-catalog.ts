import {
  byOid,
  columnIdsOf,
  databaseEntryName,
  isDeepEqual,
  isTemporary,
  sqlNameOf,
  type AnalyzerInfo,
  type Catalog,
  type CatalogChange,
  type CatalogIndex,
  type CatalogKey,
  type CatalogReader,
  type CollectionInfo,
  type GraphInfo,
  entryWithOid,
  oidsIn,
  rangesOf,
  writtenText,
} from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import { isVolatileName } from '@themisdb/sql';
import { everyCollection, mustBeAllowed } from './permission.ts';
import { actingAs, type Owner, type Principal } from './principal.ts';
import { type Privileges, type Remembered, privilege } from './privileges.ts';

/** Returns a view of the catalog that omits the objects on which the owner has no privilege. */
export function visibleCatalog(catalog: Catalog, owner: Owner, privileges: Privileges): Catalog {
  const isUnlimited =
    owner.principal.type === 'unrestricted' ||
    (readsAll(owner, privileges) && !privileges.restricts(owner));
  return isUnlimited ? catalog : new VisibleCatalog(catalog, owner, privileges);
}

function readsAll({ principal, namespace }: Owner, { isAllowed }: Privileges): boolean {
  return isAllowed(principal, {
    permission: 'entity:read',
    namespace,
    collection: everyCollection,
  });
}

class VisibleCatalog implements Catalog, CatalogReader {
  readonly isPartial = true;
  readonly role: string | undefined;
  readonly #all: Catalog;
  readonly #owner: Owner;
  readonly #privileges: Privileges;
  /** The catalog of the caller, outside all views. */
  readonly #invoker: VisibleCatalog;

  constructor(
    all: Catalog,
    { principal, namespace }: Owner,
    privileges: Privileges,
    invoker?: VisibleCatalog,
  ) {
    this.role = invoker && (principal as Principal & { name: string }).name;
    this.#all = all;
    this.#owner = { principal, namespace };
    this.#privileges = privileges;
    this.#invoker = invoker ?? this;
  }

  get reader(): CatalogReader {
    return this;
  }

  get key(): string {
    return this.#privileges.remembered(this.#owner, this.#all, (catalog, last) =>
      this.#computeKey(catalog, last),
    );
  }

  /** The key has a word for each object on which the reader has other than its usual access. */
  #computeKey(catalog: Catalog, last: Remembered | undefined): string {
    const { namespace } = this.#owner;
    const seesAll = readsAll(this.#owner, this.#privileges);
    const wordsOf = (objects: readonly CollectionInfo[]): string[] =>
      objects.flatMap((each) => {
        const access = this.#accessTo(each);
        return access === (seesAll && !isTemporary(each.name) ? 'read' : '')
          ? []
          : `${each.oid}=${access}`;
      });
    const changed =
      last &&
      catalog
        .changesSince(last.catalog)
        .flatMap(({ before, after }) => [before ?? [], after ?? []].flat())
        .filter((each) => each.namespace === namespace);
    // Schemas and partitioned tables decide the access to other objects.
    if (
      changed === undefined ||
      changed.some(({ sql }) => sql?.kind === 'schema' || sql?.partitioning)
    )
      return [seesAll ? 'all' : 'some', ...wordsOf(catalog.collections(namespace))]
        .sort()
        .join('\0');
    if (changed.length === 0) return last!.value;
    const oids = new Set(changed.map(({ oid }) => oid));
    const kept = last!.value.split('\0').filter((word) => !oids.has(parseInt(word, 10)));
    return [...kept, ...wordsOf([...oids].flatMap((oid) => catalog.lookup(namespace, byOid, oid)))]
      .sort()
      .join('\0');
  }

  #accessTo(object: CollectionInfo): string {
    const { principal } = this.#owner;
    const { sql, access } = object;
    let text = this.#sees(object) ? 'read' : this.#seen(object) ? 'seen' : '';
    if (text !== '' && sql?.view && access)
      // A plan has expanded its views, with the privileges of the reader or those of their owners.
      text += ` ${this.#privileges.granted(principal, object)} ${this.#privileges.definerOf(object)} ${this.#privileges.rolesVersion}`;
    if (this.#isReplaced(object)) text += ' replaced';
    if (access?.hasRowSecurity === true && this.isFiltered(object)) text += ' filtered';
    if (sql?.kind === 'function')
      text += ` ${this.mayExecute(object, false)} ${this.mayExecute(object, true)}`;
    // The plan of a policy can have inlined the function.
    if (sql?.routine?.isSecurityDefiner === true)
      text += ` ${this.#privileges.definerOf(object)} ${this.#privileges.rolesVersion}`;
    return text;
  }

  get whole(): Catalog {
    return this.#all;
  }

  get disclosed(): Catalog | undefined {
    return this.#privileges.isSqlRole(this.#invoker.#owner.principal) ? this.#all : undefined;
  }

  mayExecute(routine: CollectionInfo, isNamed: boolean): boolean {
    const { principal } = this.#invoker.#owner;
    return (
      this.#privileges.has(principal, routine, privilege.execute) &&
      (!isNamed || this.#privileges.mayUseSchema(principal, routine))
    );
  }

  mustBeCurrent(object: CollectionInfo): void {
    if (this.#isReplaced(object))
      throw themisError('WRITE_CONFLICT', {
        message: `"${sqlNameOf(object)}" was replaced after the transaction began; run it again`,
      });
  }

  #isReplaced({ namespace, name, sql }: CollectionInfo): boolean {
    const newest = this.#privileges.catalog;
    if (newest.version <= this.#all.version) return false;
    if (sql?.view === undefined && sql?.routine?.isSecurityDefiner !== true) return false;
    const current = newest.find(namespace, name)?.sql;
    return !isDeepEqual(
      [sql.view?.text, sql.routine, sql.tuning],
      [current?.view?.text, current?.routine, current?.tuning],
    );
  }

  isFiltered(collection: CollectionInfo): boolean {
    return this.#privileges.filtered(this.#owner.principal, collection) !== undefined;
  }

  policyWorkOn(collection: CollectionInfo): ReturnType<CatalogReader['policyWorkOn']> {
    const used = (this.#privileges.policiesOn(this.#owner.principal, collection) ?? [])
      .flatMap(({ using }) => (using === undefined ? [] : [...oidsIn(using)]))
      .filter((oid) => oid !== collection.oid)
      .map((oid) => entryWithOid(this.#all, collection.namespace, oid));
    // A function without parameters runs once.
    if (used.some((entry) => (entry?.sql?.routine?.parameters.length ?? 0) > 0)) return 'call';
    return used.some((entry) => entry?.columns !== undefined) ? 'subquery' : 'comparison';
  }

  policyColumnsOf(collection: CollectionInfo): readonly string[] {
    const used = (this.#privileges.policiesOn(this.#owner.principal, collection) ?? [])
      .filter(({ command }) => command === '*' || command === privilege.select)
      .flatMap(({ using = '' }) => rangesOf(using))
      .flatMap(({ role, uses }) => (role === 'policy' ? uses : []));
    return [...columnIdsOf(collection.layout)].flatMap(([name, id]) =>
      used.includes(id) ? name : [],
    );
  }

  hasStablePolicies(collection: CollectionInfo): boolean {
    const isStable = (oid: number): boolean => {
      const entry = entryWithOid(this.#all, collection.namespace, oid);
      if (entry === undefined || oid === collection.oid) return true;
      const { routine, view } = entry.sql ?? {};
      if (routine !== undefined) return routine.volatility !== 'volatile';
      return view === undefined && !this.isFiltered(entry);
    };
    return (this.#privileges.policiesOn(this.#owner.principal, collection) ?? []).every(
      ({ using = '' }) =>
        oidsIn(using).every(isStable) &&
        !writtenText(using).toLowerCase().split(/\W+/).some(isVolatileName),
    );
  }

  readsAllOf(collection: CollectionInfo): boolean {
    return this.#privileges.readsAllOf(this.#owner.principal, collection);
  }

  /** A view lends the privileges of its owner only to the roles to which it was granted. */
  within(view: CollectionInfo, locksRows: boolean): Catalog {
    const { principal, namespace } = this.#owner;
    mustBeAllowed(this.#owner, 'entity:read', this.#privileges.isAllowed, view);
    const granted = this.#privileges.granted(principal, view);
    if (locksRows && !granted.includes(privilege.update))
      mustBeAllowed(this.#owner, 'entity:write', this.#privileges.isAllowed, view);
    this.mustBeCurrent(view);
    if (view.sql?.tuning?.options?.some((each) => /^security_invoker=(t|y|on|1)/i.test(each)))
      return this.#invoker;
    if (!granted.includes(privilege.select) || (locksRows && !granted.includes(privilege.update)))
      return this;
    const owner = {
      principal: actingAs(principal, this.#privileges.definerOf(view), namespace),
      namespace,
    };
    return new VisibleCatalog(this.#all, owner, this.#privileges, this.#invoker);
  }

  ofDefiner(routine: CollectionInfo): Catalog {
    const { principal, namespace } = this.#owner;
    const definer = actingAs(principal, this.#privileges.definerOf(routine), namespace);
    const owner = { principal: definer, namespace };
    const invoker = new VisibleCatalog(this.#all, owner, this.#privileges);
    return new VisibleCatalog(this.#all, owner, this.#privileges, invoker);
  }

  get version(): number {
    return this.#all.version;
  }

  namespaces(): readonly string[] {
    return this.#all.namespaces();
  }

  isColocated(namespace: string): boolean {
    return this.#all.isColocated(namespace);
  }

  collections(namespace: string): readonly CollectionInfo[] {
    return this.#all.collections(namespace).filter((info) => this.#seen(info));
  }

  lookup(namespace: string, index: CatalogIndex, key?: CatalogKey): readonly CollectionInfo[] {
    return this.#all.lookup(namespace, index, key).filter((info) => this.#seen(info));
  }

  lookupEverywhere(index: CatalogIndex, key?: CatalogKey): readonly CollectionInfo[] {
    return this.#all.lookupEverywhere(index, key).filter((info) => this.#seen(info));
  }

  has(
    namespace: string,
    index: CatalogIndex,
    key?: CatalogKey,
    test?: (entry: CollectionInfo) => boolean,
  ): boolean {
    return this.#all.has(
      namespace,
      index,
      key,
      (info) => test?.(info) !== false && this.#seen(info) !== undefined,
    );
  }

  keys(namespace: string, index: CatalogIndex): readonly CatalogKey[] {
    return this.#all.keys(namespace, index).filter((key) => this.has(namespace, index, key));
  }

  changesSince(earlier: Catalog): readonly CatalogChange[] {
    return this.#all.changesSince(earlier);
  }

  find(namespace: string, name: string): CollectionInfo | undefined {
    return this.#seen(this.#all.find(namespace, name));
  }

  byId(id: number): CollectionInfo | undefined {
    return this.#seen(this.#all.byId(id));
  }

  graphs(namespace: string): readonly GraphInfo[] {
    return this.#all
      .graphs(namespace)
      .filter((graph) => this.#seesGraph(graph))
      .map((graph) => visiblePart(graph, this));
  }

  findGraph(namespace: string, name: string): GraphInfo | undefined {
    const graph = this.#all.findGraph(namespace, name);
    return graph !== undefined && this.#seesGraph(graph) ? visiblePart(graph, this) : undefined;
  }

  analyzers(namespace: string): readonly AnalyzerInfo[] {
    return this.#all.analyzers(namespace);
  }

  findAnalyzer(namespace: string, name: string): AnalyzerInfo | undefined {
    return this.#all.findAnalyzer(namespace, name);
  }

  #seen(info: CollectionInfo | undefined): CollectionInfo | undefined {
    return info !== undefined &&
      (this.#sees(info) ||
        this.#privileges.maySee(this.#owner.principal, info) ||
        this.#isInOwnDatabase(info))
      ? info
      : undefined;
  }

  /** The role that owns a database sees all definitions, so that its dump fails instead of leaving out tables. */
  #isInOwnDatabase({ namespace, name }: CollectionInfo): boolean {
    const { principal } = this.#owner;
    const request = { permission: 'collection:read', namespace, collection: name } as const;
    return (
      name !== databaseEntryName &&
      !isTemporary(name) &&
      this.#privileges.ownsDatabaseEntry({ principal, namespace }) &&
      this.#privileges.isWithinLimits(principal, request)
    );
  }

  #sees({ namespace, name }: Pick<CollectionInfo, 'namespace' | 'name'>): boolean {
    const accessRequest = { permission: 'entity:read', namespace, collection: name } as const;
    return this.#privileges.isAllowed(this.#owner.principal, accessRequest);
  }

  /** A graph is visible if all of its edge collections are. */
  #seesGraph({ namespace, edgeDefinitions }: GraphInfo): boolean {
    return edgeDefinitions.every(({ collection }) => this.#sees({ namespace, name: collection }));
  }
}

function visiblePart(graph: GraphInfo, catalog: Catalog): GraphInfo {
  const seen = (names: readonly string[]): string[] =>
    names.filter((name) => catalog.find(graph.namespace, name) !== undefined);
  return {
    ...graph,
    edgeDefinitions: graph.edgeDefinitions.map((one) => ({
      ...one,
      from: seen(one.from),
      to: seen(one.to),
    })),
    orphanCollections: seen(graph.orphanCollections),
  };
}
