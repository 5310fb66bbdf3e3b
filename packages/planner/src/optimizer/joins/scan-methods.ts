import { thresholds } from '@themisdb/base';
import { determinesPrefix } from '@themisdb/catalog';
import { isMovable } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { HashAccess, Pipeline, ScanNode } from '../../plan/node.ts';
import { conditionsOf } from '../condition.ts';
import { buildCost, costs, mayReduce, repeatedCost } from '../cost-factors.ts';
import { estimateAccess } from '../cost.ts';
import { cheapest, type AccessPath, type PathRequest } from '../paths/access-path.ts';
import { accessPaths } from '../paths/index.ts';
import type { ReadyFilters } from './join-graph.ts';
import { withEstimate, type Load, type Method } from './method.ts';
import { isLocal, keyOf } from '../../plan/join-keys.ts';

/** The rows that a filter passes are rarely spread evenly, so the first of them may come later than expected. */
const clusteringFactor = 3;
// A larger table probably spills. The join then reads both sides before its first row, so cheap lookups are preferred.
const spillingRowsMin = 1_500_000;
const cheapLookupMax = 100;

interface HashTable {
  /** The conditions on the inner rows alone. */
  readonly local: readonly Expression[];
  readonly access: HashAccess;
  readonly build: AccessPath;
  readonly covered: readonly Expression[];
  readonly rows: number;
  /** Whether the shard key is known for each outer row, but not for the table. */
  readonly losesRoute: boolean;
}

/** The ways to join a collection under given filters: a nested loop over each access path, and a hash join. */
export class ScanMethods {
  readonly #request: PathRequest;
  readonly #filters: ReadyFilters;
  readonly #paths: readonly AccessPath[];
  readonly #count: number;
  readonly #isJoined: boolean;
  #rows: number | undefined;
  #table: readonly [HashTable | undefined] | undefined;

  constructor(request: PathRequest, filters: ReadyFilters) {
    const { scan, context } = request;
    this.#request = request;
    this.#filters = filters;
    this.#paths = accessPaths(request);
    this.#count = estimateAccess(scan.access, scan, context.statistics).rows;
    this.#isJoined = request.filters.some((filter) => !isLocal(filter, scan.variable));
  }

  /** @param loadOf Returns undefined for an order that is useless. */
  list(loadOf: (sorted: number) => Load | undefined): Method[] {
    const hashed = this.#hashJoin(loadOf(0)!);
    const loops = this.#paths.flatMap((path) => {
      const load = loadOf(path.sorted);
      // If the outer rows were underestimated, repeating a full scan would be far worse than building a table in vain.
      const isRisky =
        hashed !== undefined && path.access.type === 'full' && path.rows >= this.#count;
      return load === undefined || isRisky ? [] : [this.#nestedLoop(path, load)];
    });
    if (hashed === undefined) return loops;
    // An adaptive join starts with lookups too, and builds its table only if the rows turn out to be many.
    const { lookup } = (hashed.nodes[0] as ScanNode).access as HashAccess;
    const adapted = (loop: Method): Method =>
      (loop.nodes[0] as ScanNode).access === lookup?.access
        ? { ...loop, nodes: hashed.nodes, uses: [...loop.uses, ...hashed.uses] }
        : loop;
    return [...(loadOf(0)!.mayGrow === true ? loops.map(adapted) : loops), hashed];
  }

  /** The rows for each outer row that pass all filters. */
  #rowsFor({ isOnce }: Load): number {
    if (isOnce && this.#paths[0]!.isUnique === true) return Math.min(1, this.#count);
    const { scan, context } = this.#request;
    if (this.#rows !== undefined) return this.#rows;
    const { independent } = this.#filters;
    const shareOf = (filters: readonly Expression[]): number =>
      context.estimator.selectivity(filters, scan.variable);
    const path = this.#paths.reduce((a, b) => (b.rows < a.rows ? b : a));
    // Without a sample, the index knows more about the conditions that it serves.
    const isBetterInformed =
      path.access.type === 'index'
        ? !this.#isJoined && !path.covered.some((each) => context.estimator.isSampled(each))
        : true;
    if (isBetterInformed && path.covered.length > 0)
      return (this.#rows =
        path.rows * shareOf(independent.filter((each) => !path.covered.includes(each))));
    // The index estimates a join for an average value, but the filters may name the actual one.
    const isAverage = this.#isJoined && path.isUnique !== true && path.access.type === 'index';
    return (this.#rows = Math.min(
      this.#count * shareOf(independent),
      isAverage ? Infinity : path.rows,
    ));
  }

  #nestedLoop(path: AccessPath, load: Load): Method {
    const { access, covered, sorted, uses, startupCost, isUnique = false } = path;
    const rows = this.#rowsFor(load);
    const discarded = Math.max(0, 1 - rows / Math.max(1, path.rows));
    const share = Math.min(1, load.share * (1 + discarded * (clusteringFactor - 1)));
    const once = startupCost + share * (path.totalCost - startupCost);
    const isLookup = load.runs >= 2 && (access.type === 'index' || access.type === 'primary');
    const cost = isLookup ? repeatedCost(once, access.type === 'index', this.#count) : once;
    const startsSmall =
      load.mayEndEarly && !(isUnique && load.isOnce) && (access.type !== 'full' || load.share < 1);
    const firstRows = startsSmall ? Math.ceil(Math.max(1, path.rows * load.share)) : undefined;
    const nodes = this.#nodes({ access, covered, firstRows, cost }, rows, path.rows);
    return {
      nodes,
      rows,
      cost,
      setupCost: 0,
      isSingle: isUnique,
      sorted,
      uses,
      ...(path.adapt && { adapt: path.adapt }),
    };
  }

  #hashJoin(load: Load): Method | undefined {
    const { runs, isOnce, mayEndEarly } = load;
    const lookup = cheapest(this.#paths.filter(({ sorted }) => sorted === 0))!;
    const isRare = runs < 2 && load.mayGrow !== true;
    if (isOnce || !this.#isJoined || (isRare && lookup.access.type !== 'full')) return undefined;
    const [table] = (this.#table ??= [hashTableOf(this.#request)]);
    if (table === undefined || (table.losesRoute && runs < thresholds.routedRowsMax))
      return undefined;
    if (table.build.rows > spillingRowsMin && lookup.totalCost < cheapLookupMax) return undefined;
    const rows = this.#rowsFor(load);
    const isFiltered = !mayEndEarly && mayReduce(runs, table.rows, this.#request.context.repeats);
    const fallback = this.#lookupFor(table, lookup);
    // A lookup does not read the index of the build side, so it has to test the conditions that this index serves.
    const buildFilters = fallback === undefined ? table.access.buildFilters : table.local;
    const access = { ...table.access, buildFilters, lookup: fallback };
    const { totalCost, startupCost, uses } = table.build;
    return {
      nodes: this.#nodes({ access, covered: table.covered }, rows, lookup.rows),
      rows,
      cost: costs.hash,
      setupCost:
        totalCost -
        startupCost +
        buildCost(isFiltered ? Math.min(table.rows, runs * rows) : table.rows),
      isSingle: lookup.isUnique === true,
      sorted: 0,
      uses: [...uses, 'hash-join'],
    };
  }

  /** The lookup that is cheaper than the table if the outer rows were overestimated. */
  #lookupFor(
    { build, covered }: HashTable,
    { access, totalCost, covered: served }: AccessPath,
  ): HashAccess['lookup'] {
    if (access.type !== 'primary' && access.type !== 'index') return undefined;
    if (build.rows < thresholds.adaptiveRowsMin || !served.every((each) => covered.includes(each)))
      return undefined;
    return {
      access,
      rowsMax: Math.floor(
        build.totalCost / repeatedCost(totalCost, access.type === 'index', Infinity),
      ),
    };
  }

  #nodes(
    chosen: Pick<ScanNode, 'access' | 'covered' | 'firstRows' | 'cost'>,
    rows: number,
    lookupRows: number,
  ): Pipeline {
    const rest = this.#filters.nodes.filter(({ condition }) => !chosen.covered.includes(condition));
    return withEstimate(
      {
        ...this.#request.scan,
        ...chosen,
        ...(this.#count < thresholds.smallScanRowsMax && { isSmall: true }),
        ...(this.#isJoined && { collectionRows: this.#count, lookupRows }),
      },
      rest,
      rows,
    );
  }
}

function hashTableOf({ scan, filters, context }: PathRequest): HashTable | undefined {
  const { variable, collection, hint } = scan;
  const joining = filters.filter((filter) => keyOf(filter, variable) !== undefined);
  if (
    joining.length === 0 ||
    scan.access.type !== 'full' ||
    hint?.force === true ||
    !context.isOn('hash-join')
  )
    return undefined;
  // The table is built only once, so its access path must not depend on the outer row.
  const local = filters.filter((filter) => isLocal(filter, variable) && isMovable(filter));
  const paths = accessPaths({ scan, filters: local, order: undefined, later: [], context });
  const count = context.estimator.count(scan);
  const build = cheapest(
    paths.filter(({ access }) => access.type === 'full' || access.type === 'index'),
  ) ?? {
    access: scan.access,
    covered: [],
    sorted: 0,
    rows: count,
    startupCost: 0,
    totalCost: count,
    uses: [],
  };
  const isRouting = (filter: Expression): boolean =>
    collection.shardKey !== undefined &&
    conditionsOf(filter, variable).some(
      ({ kind, steps }) =>
        (kind === 'equal' || kind === 'in') && determinesPrefix(collection, steps.join('.')),
    );
  return {
    access: {
      type: 'hash',
      build: build.access as HashAccess['build'],
      buildFilters: local.filter((filter) => !(build as AccessPath).covered.includes(filter)),
      keys: joining.map((filter) => keyOf(filter, variable)!),
    },
    build,
    local,
    covered: [...joining, ...local],
    rows: count * context.estimator.selectivity(local, variable),
    losesRoute: joining.some(isRouting) && !local.some(isRouting),
  };
}
