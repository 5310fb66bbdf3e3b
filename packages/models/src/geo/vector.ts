/** A direction from the centre of the earth: a point on the unit sphere. */
export type Vector = readonly [x: number, y: number, z: number];

/** Mean radius of the earth in metres, as in ArangoDB. */
export const earthRadius = 6_371_000;

export const degree: number = Math.PI / 180;

export function fromDegrees(longitude: number, latitude: number): Vector {
  const phi = latitude * degree;
  const lambda = longitude * degree;
  const across = Math.cos(phi);
  return [across * Math.cos(lambda), across * Math.sin(lambda), Math.sin(phi)];
}

export function toDegrees([x, y, z]: Vector): { longitude: number; latitude: number } {
  return {
    longitude: Math.atan2(y, x) / degree,
    latitude: Math.atan2(z, Math.hypot(x, y)) / degree,
  };
}

export function dot(a: Vector, b: Vector): number {
  return a[0] * b[0] + a[1] * b[1] + a[2] * b[2];
}

export function cross(a: Vector, b: Vector): Vector {
  return [a[1] * b[2] - a[2] * b[1], a[2] * b[0] - a[0] * b[2], a[0] * b[1] - a[1] * b[0]];
}

export function minus(a: Vector, b: Vector): Vector {
  return [a[0] - b[0], a[1] - b[1], a[2] - b[2]];
}

export function sumOf(vectors: readonly Vector[]): Vector {
  const sum: [number, number, number] = [0, 0, 0];
  for (const vector of vectors) for (const i of [0, 1, 2] as const) sum[i] += vector[i];
  return sum;
}

export function scaled([x, y, z]: Vector, factor: number): Vector {
  return [x * factor, y * factor, z * factor];
}

/** The vector scaled to length 1; undefined if it is too short to have a direction. */
export function normalized(vector: Vector): Vector | undefined {
  const length = Math.sqrt(dot(vector, vector));
  return length < 1e-15 ? undefined : scaled(vector, 1 / length);
}

/** The angle between two vectors in radians, accurate for small angles too. */
export function angle(a: Vector, b: Vector): number {
  const normal = cross(a, b);
  return Math.atan2(Math.sqrt(dot(normal, normal)), dot(a, b));
}

/** The straight distance between two points, through the earth. */
export function chord(a: Vector, b: Vector): number {
  return Math.sqrt((a[0] - b[0]) ** 2 + (a[1] - b[1]) ** 2 + (a[2] - b[2]) ** 2);
}

/** Interpolates linearly from `a` to `b`; `share` is between 0 and 1. */
export function between(a: Vector, b: Vector, share: number): Vector {
  return [a[0] + (b[0] - a[0]) * share, a[1] + (b[1] - a[1]) * share, a[2] + (b[2] - a[2]) * share];
}

/**
 * Whether two points are equal up to rounding. Longitudes 180 and -180 are thus equal, as are all
 * longitudes at a pole.
 */
export function samePoint(a: Vector, b: Vector): boolean {
  return chord(a, b) < 1e-14;
}
