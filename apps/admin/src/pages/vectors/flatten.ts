import type { Point } from '../../components/graph/graph-canvas.tsx';

/** The number of power iterations. This many give a result that is accurate enough for a plot. */
const stepsMax = 30;

/**
 * Projects vectors onto their first two principal components (PCA), found by power iteration. The result
 * is deterministic.
 */
export function flatten(
  vectors: readonly (readonly number[])[],
  { isByAngle }: { readonly isByAngle: boolean },
): readonly Point[] {
  const dimension = vectors[0]?.length ?? 0;
  const rows = vectors.map((vector) =>
    Float64Array.from(isByAngle ? toUnitVector(vector) : vector),
  );
  const mean = new Float64Array(dimension);
  for (const row of rows) for (let i = 0; i < dimension; i++) mean[i]! += row[i]! / rows.length;
  for (const row of rows) for (let i = 0; i < dimension; i++) row[i]! -= mean[i]!;
  const x = principal(rows, dimension);
  const xs = rows.map((row) => dot(row, x));
  rows.forEach((row, at) => {
    for (let i = 0; i < dimension; i++) row[i]! -= xs[at]! * x[i]!;
  });
  const y = principal(rows, dimension);
  return rows.map((row, at) => ({ x: xs[at]!, y: dot(row, y) }));
}

/** Returns the direction of greatest variance. */
function principal(rows: readonly Float64Array[], dimension: number): Float64Array {
  // Any start vector works unless it is orthogonal to the principal component.
  let direction = toUnitVector(Array.from({ length: dimension }, (_, i) => Math.sin(i + 1)));
  for (let step = 0; step < stepsMax; step++) {
    const next = new Float64Array(dimension);
    for (const row of rows) {
      const along = dot(row, direction);
      for (let i = 0; i < dimension; i++) next[i]! += along * row[i]!;
    }
    direction = toUnitVector(next);
  }
  return direction;
}

function toUnitVector(vector: ArrayLike<number>): Float64Array {
  const length = Math.sqrt(dot(vector, vector)) || 1;
  return Float64Array.from(vector, (value) => value / length);
}

function dot(a: ArrayLike<number>, b: ArrayLike<number>): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += a[i]! * b[i]!;
  return sum;
}
