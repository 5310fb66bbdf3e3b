import { shownNameOf } from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import type { Access, ScanNode } from '../../plan/node.ts';
import { conditionsOf } from '../condition.ts';
import { costs } from '../cost-factors.ts';
import { estimateAccess } from '../cost.ts';
import type { AccessPath, PathRequest, PathSource } from './access-path.ts';
import { exclusionPaths } from './exclusion.ts';
import { ginPaths } from './gin.ts';
import { kindPaths } from './kind.ts';
import { persistentPaths, uniquePaths } from './persistent.ts';
import { pointsPaths } from './points.ts';
import { primaryPaths } from './primary.ts';
import { textPaths } from './text.ts';
import { unionPaths } from './union.ts';
import { vectorPaths } from './vector.ts';

const filterSources: readonly PathSource[] = [
  primaryPaths,
  uniquePaths,
  persistentPaths,
  exclusionPaths,
  kindPaths,
  ginPaths,
  textPaths,
];

const sources: readonly PathSource[] = [
  ...filterSources,
  (request) => unionPaths(request, (part) => filterSources.flatMap((source) => source(part, []))),
  vectorPaths,
];

/** Lists the ways to read a scan's rows. At least one has no order. @throws AQL_INDEX_HINT */
export function accessPaths(request: PathRequest): readonly AccessPath[] {
  const paths = pathsWithoutPolicy(request);
  const perRow = request.context.statistics.policyCost?.(request.scan.collection) ?? 0;
  if (perRow === 0) return paths;
  return paths.map((path) => {
    // Lookups by key are tested together.
    const start = path.access.type === 'primary' ? 0 : costs.policyScan;
    const totalCost = path.totalCost + start + path.rows * perRow;
    return { ...path, startupCost: path.startupCost + start, totalCost };
  });
}

function pathsWithoutPolicy(request: PathRequest): readonly AccessPath[] {
  const { scan, context } = request;
  const { type } = scan.access;
  const paths: AccessPath[] = [];
  for (const source of type === 'full' ? sources : type === 'points' ? [pointsPaths] : []) {
    paths.push(...source(request, paths).filter(({ uses }) => uses.every(context.isOn)));
    // No value and no statistics can lead to a better path.
    const unique = paths.find(({ isUnique }) => isUnique === true);
    if (unique !== undefined && scan.hint === undefined) return [unique];
  }
  context.onRequest?.(request);
  for (const name of scan.hint?.names ?? []) {
    const hinted = paths.filter((path) => isNamed(path, name));
    if (hinted.some(({ sorted }) => sorted === 0)) return hinted;
  }
  if (scan.hint?.force === true && type === 'full' && context.isOn('use-indexes'))
    throw hintFailed(scan);
  const isServed = paths.some(({ access, sorted }) => sorted === 0 && servesSlowFilter(access));
  return isServed ? withRecheckCost(paths) : [...paths, writtenPath(request, paths)];
}

/** Fetching a record and matching its text takes this many times as long as a hit from the columns of a text index. */
const recheckFactor = 8;

/** Makes an ordered index pay for testing a text condition on each of its rows. */
function withRecheckCost(paths: readonly AccessPath[]): readonly AccessPath[] {
  if (!paths.some(({ access, covered }) => access.type === 'search' && covered.length > 0))
    return paths;
  return paths.map((path) =>
    path.access.type === 'index' ? { ...path, totalCost: path.totalCost * recheckFactor } : path,
  );
}

/** The filters that these indexes serve take much longer to evaluate than a record takes to read. */
function servesSlowFilter(access: Access): boolean {
  if (access.type === 'union') return access.parts.some(servesSlowFilter);
  return access.type !== 'index' && access.type !== 'primary';
}

/** The access that the scan has already, which is usually a full scan. */
function writtenPath(
  { scan, filters, context }: PathRequest,
  others: readonly AccessPath[],
): AccessPath {
  const { access, collection, variable } = scan;
  const whole = estimateAccess(access, scan, context.statistics);
  // A condition on the shard key restricts the scan to the records with its values.
  const routing = filters.filter((filter) =>
    conditionsOf(filter, variable).some(
      ({ kind, steps }) =>
        (kind === 'equal' || kind === 'in') && steps.join() === collection.shardKey,
    ),
  );
  const share = context.estimator.selectivity(routing, variable);
  const cost = Math.min(whole.cost, whole.cost * share * routedCostFactor + costs.seek);
  const startupCost = others.length === 0 ? 0 : Math.max(costs.seek, costs.scanMin - cost);
  return {
    access,
    covered: [],
    sorted: 0,
    rows: whole.rows * share,
    startupCost,
    totalCost: startupCost + cost,
    uses: [],
  };
}

/** A routed scan bypasses the column cache. */
const routedCostFactor = 3;

function isNamed({ access }: AccessPath, name: string): boolean {
  if (access.type === 'primary') return name === 'primary';
  if (access.type === 'search' || access.type === 'gin') return access.index.name === name;
  return (
    access.type === 'index' &&
    access.ranges.every(({ index }) => index.name === name || String(index.id) === name)
  );
}

function hintFailed(scan: ScanNode): Error {
  return themisError('AQL_INDEX_HINT', {
    message: `None of the indexes forced for ${shownNameOf(scan.collection)} (${scan.hint!.names.join(', ')}) can serve this query.`,
    details: { collection: scan.collection.name, indexes: scan.hint!.names },
  });
}
