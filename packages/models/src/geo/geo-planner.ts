import type {
  IndexPlan,
  IndexPlanner,
  IndexScope,
  PlanExpression,
} from '../contract/index-planner.ts';

/** Functions such as `GEO_DISTANCE(shape, d.location)`, on a sphere. */
const distances: ReadonlySet<string> = new Set(['GEO_DISTANCE', 'ST_DISTANCE', 'PROXIMITY']);
/** Predicates that can be true only if the two shapes intersect. */
const touching: ReadonlySet<string> = new Set([
  'GEO_CONTAINS',
  'GEO_INTERSECTS',
  'GEO_EQUALS',
  'ST_CONTAINS',
  'ST_WITHIN',
  'ST_COVERS',
  'ST_COVEREDBY',
  'ST_INTERSECTS',
  'ST_EQUALS',
  'planar',
]);

/** Those that hold for a point inside a polygon, and the positions that the point may have among their arguments. */
const trueInside: Readonly<Record<string, readonly number[]>> = {
  GEO_CONTAINS: [1],
  GEO_INTERSECTS: [0, 1],
  ST_CONTAINS: [1],
  ST_WITHIN: [0],
  ST_COVERS: [1],
  ST_COVEREDBY: [0],
  ST_INTERSECTS: [0, 1],
};

/** Plans the searches of a geo index. `GeoQuery` describes the inputs of the plans. */
export const geoPlanner: IndexPlanner = {
  forFilter(condition, scope) {
    if (condition.type === 'Binary') {
      const { operator, left, right } = condition;
      if (operator === '&&') return circleWithRim(left, right, scope);
      if (operator === '<' || operator === '<=') return nearerThan(left, right, scope);
      return operator === '>' || operator === '>=' ? nearerThan(right, left, scope) : undefined;
    }
    if (condition.type !== 'FunctionCall') return undefined;
    const shape = otherShape(condition.arguments, scope);
    if (shape !== undefined && touching.has(condition.name)) {
      const planar: PlanExpression = {
        type: 'Boolean',
        span: shape.span,
        value: condition.name === 'planar',
      };
      return {
        inputs: { shape, planar },
        share: shareDefault,
        text: `touching ${scope.show(shape)}`,
        settles:
          trueInside[condition.name]?.some((at) => condition.arguments[at] !== shape) === true,
      };
    }
    const most = { ST_DWITHIN: 2, GEO_IN_RANGE: 3 }[condition.name];
    if (most === undefined) return undefined;
    const plan = circle(shape, condition.arguments[most], measureOf(condition), scope);
    return plan && { ...plan, settles: condition.name === 'ST_DWITHIN' };
  },

  forSort({ expression, descending, isNullLargest }, scope, filtered) {
    const nearest = descending ? undefined : centreOf(expression, scope);
    if (nearest === undefined) return undefined;
    const text = `nearest to ${scope.show(nearest)} first`;
    const nullsLast: PlanExpression = { type: 'Boolean', span: expression.span, value: true };
    const measure: IndexPlan['inputs'] = {
      ...measureOf(expression),
      ...(isNullLargest && { nullsLast }),
    };
    if (filtered === undefined) return { inputs: { nearest, ...measure }, share: 1, text };
    const { shape, ...limits } = filtered.inputs;
    const { metres, byOutline } = limits;
    if ((byOutline === undefined) !== (measure['byOutline'] === undefined)) return undefined;
    // The filter and the sort can share one scan only if both measure the distance from the same
    // centre. Otherwise it is cheaper to scan the filter's region and sort the rows afterwards.
    if (metres === undefined || !scope.areSame(shape!, nearest)) return undefined;
    const inputs = { nearest, ...limits, ...measure };
    return { inputs, share: filtered.share, text: `${filtered.text} ${text}` };
  },
};

/**
 * Plans a maximum-distance filter. A row without a location matches, because its distance is null, which
 * is less than any number.
 */
function nearerThan(
  distance: PlanExpression,
  metres: PlanExpression,
  scope: IndexScope,
): IndexPlan | undefined {
  const plan = circle(centreOf(distance, scope), metres, measureOf(distance), scope);
  const withNull: PlanExpression = { type: 'Boolean', span: metres.span, value: true };
  return plan && { ...plan, inputs: { ...plan.inputs, withNull }, settles: true };
}

/** Plans `ST_DWITHIN(a, b, outer) && (ST_DWITHIN(a, b, inner) || …)`, which is how SQL tests a distance on the spheroid. */
function circleWithRim(
  left: PlanExpression,
  right: PlanExpression,
  scope: IndexScope,
): IndexPlan | undefined {
  if (right.type !== 'Binary' || right.operator !== '||') return undefined;
  const [outer, inner] = [left, right.left].map((test) =>
    test.type === 'FunctionCall' && test.name === 'ST_DWITHIN'
      ? geoPlanner.forFilter!(test, scope)
      : undefined,
  );
  if (outer === undefined || inner === undefined) return undefined;
  if (!scope.areSame(outer.inputs['shape']!, inner.inputs['shape']!)) return undefined;
  return { ...outer, inputs: { ...outer.inputs, sureMetres: inner.inputs['metres']! } };
}

/**
 * Returns the plan input that says how a distance is measured. An `ST_` function measures between the
 * nearest points of two shapes, and sets `byOutline`. Other functions measure between centroids.
 */
function measureOf(call: PlanExpression): IndexPlan['inputs'] {
  const isByOutline = call.type === 'FunctionCall' && call.name.startsWith('ST_');
  return isByOutline ? { byOutline: { type: 'Boolean', span: call.span, value: true } } : {};
}

function circle(
  shape: PlanExpression | undefined,
  metres: PlanExpression | undefined,
  measure: IndexPlan['inputs'],
  scope: IndexScope,
): IndexPlan | undefined {
  if (shape === undefined || metres === undefined || !scope.isKnown(metres)) return undefined;
  const text = `within ${scope.show(metres)} m of ${scope.show(shape)}`;
  return { inputs: { shape, metres, ...measure }, share: selectivityOfRadius(metres), text };
}

const shareDefault = 0.01;
const earthArea = 5.1e14;

/**
 * Estimates the fraction of all locations that lie within a given radius. Real locations are clustered,
 * so the estimate assumes a hundred times the density of an even spread over the earth.
 */
function selectivityOfRadius(metres: PlanExpression): number {
  if (metres.type !== 'Number') return shareDefault;
  return Math.min(1, (100 * Math.PI * Number(metres.value) ** 2) / earthArea);
}

/** Returns the centre of a distance expression on the indexed attribute. */
function centreOf(node: PlanExpression, scope: IndexScope): PlanExpression | undefined {
  if (node.type !== 'FunctionCall') return undefined;
  const { name, arguments: given } = node;
  if (name === 'DISTANCE') return otherPoint(given, scope);
  return distances.has(name) && given.length === 2 ? otherShape(given, scope) : undefined;
}

/** The argument that the indexed attribute is compared with. */
function otherShape(
  [a, b]: readonly PlanExpression[],
  scope: IndexScope,
): PlanExpression | undefined {
  if (a === undefined || b === undefined) return undefined;
  if (scope.areFields([a]) && scope.isKnown(b)) return b;
  return scope.areFields([b]) && scope.isKnown(a) ? a : undefined;
}

/**
 * Like `otherShape`, for `DISTANCE(d.latitude, d.longitude, latitude, longitude)` in either argument
 * order.
 */
function otherPoint(
  given: readonly PlanExpression[],
  scope: IndexScope,
): PlanExpression | undefined {
  const pairs = [given.slice(0, 2), given.slice(2)];
  const own = pairs.findIndex((pair) => scope.areFields(pair));
  if (own < 0) return undefined;
  const elements = pairs[1 - own]!.toReversed();
  const point: PlanExpression = { type: 'Array', span: given[0]!.span, elements };
  return scope.isKnown(point) ? point : undefined;
}
