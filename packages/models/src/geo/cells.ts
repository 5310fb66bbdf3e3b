import type { Meter, Steps } from '../contract/meter.ts';
import { narrowestGap, treeOfPoint } from './arc-tree.ts';
import { tolerance } from './arc.ts';
import { s2 } from './s2.ts';
import type { GeoShape } from './geo-shape.ts';
import { isInside } from './relate.ts';
import { angle, earthRadius, normalized, type Vector } from './vector.ts';

/**
 * Maps locations on the earth to numbers, so that an index can find them with range scans. S2 numbers the
 * cells of a hierarchical grid so that nearby locations mostly get close numbers, and each cell covers one
 * contiguous range. This file uses cells of level 24 (half a metre) or coarser. The lowest 12 bits of their
 * ids are always 0. Dropping those bits leaves a 52-bit number, which fits in a double.
 *
 * An entity is indexed under the cell of its centroid. A line or polygon is also indexed under the cells
 * that cover it, which are stored as negative numbers.
 */
const levelMax = 24;
const unusedBits = 12n;

/** The maximum number of cells in the covering of an indexed line or polygon. */
const coveringCells = 8;
/** The maximum number of cells in the covering of a search region. */
const regionCells = 16;
/** The work limit for refining a covering. Index entries depend on it, so it must not change. */
const coverUnitsMax = 2_000_000;

function numberOf(cell: bigint): number {
  return Number(cell >> unusedBits);
}

function cellOf([x, y, z]: Vector): bigint {
  return s2.cellid.parent(s2.cellid.fromPoint(s2.Point.fromCoords(x, y, z)), levelMax);
}

/**
 * Returns the index keys of a shape. The first is the number of the cell that contains its centroid. A
 * line or polygon also gets a negative key for each cell that covers part of it.
 */
export function* numbersOf(shape: GeoShape, meter: Meter, margin: number = 0): Steps<number[]> {
  const own = numberAt(shape.centroid);
  if (shape.type === 'Point') return [own];
  const cells = yield* coverOf(shape, margin, coveringCells, meter);
  return [own, ...cells.map((cell) => -numberOf(cell))];
}

/** A range of numbers that includes both ends. */
export interface NumberRange {
  readonly from: number;
  readonly to: number;
}

export function numberAt(point: Vector): number {
  return numberOf(cellOf(point));
}

/** The approximate area that one cell number represents. */
export const squareMetresPerNumber: number =
  (4 * Math.PI * earthRadius ** 2) / (6 * 2 * 4 ** levelMax);

/**
 * Returns the centre of the smallest cell with this number. It is within a metre of every centroid that
 * is indexed under the number.
 */
export function positionOf(number: number): Vector {
  // This is S2's `s2.cellid.point`, reimplemented without bigints for speed.
  const high = Math.floor(number / 2 ** 25);
  const low = (number - high * 2 ** 25) >> 1;
  const face = high >> 24;
  let orientation = face & 1;
  let i = 0;
  let j = 0;
  for (let shift = 2 * levelMax - 2; shift >= 0; shift -= 2) {
    const child = (shift >= 24 ? high >> (shift - 24) : low >> shift) & 3;
    const quadrant = hilbertQuadrants[4 * orientation + child]!;
    i = 2 * i + (quadrant >> 1);
    j = 2 * j + (quadrant & 1);
    orientation ^= hilbertTurns[child]!;
  }
  const side = 1 << levelMax;
  return normalized(faces[face]!(fromGrid((i + 0.5) / side), fromGrid((j + 0.5) / side)))!;
}

const hilbertQuadrants = [0, 1, 3, 2, 0, 2, 3, 1, 3, 2, 0, 1, 3, 1, 0, 2];
const hilbertTurns = [1, 0, 0, 3];
const faces: readonly ((u: number, v: number) => Vector)[] = [
  (u, v) => [1, u, v],
  (u, v) => [-u, 1, v],
  (u, v) => [-u, -v, 1],
  (u, v) => [-1, -v, -u],
  (u, v) => [v, -1, -u],
  (u, v) => [v, u, -1],
];

/** The ranges that contain all centroids within a distance of a point. */
export function rangesAround(centre: Vector, metres: number): NumberRange[] {
  // The radius is slightly enlarged to make up for rounding.
  const radius = (metres / earthRadius) * (1 + 1e-9) + 1e-12;
  if (radius >= Math.PI) return [{ from: 0, to: Number.MAX_SAFE_INTEGER }];
  const block = blockAround(centre, radius);
  if (block !== undefined) return joined(block.map(rangeOf));
  const cap = s2.Cap.fromCenterAngle(s2.Point.fromCoords(...centre), radius);
  const coverer = new s2.RegionCoverer({ maxLevel: levelMax, maxCells: regionCells });
  return joined([...coverer.covering(cap)].map(rangeOf));
}

/**
 * Covers a small circle with up to 4 × 4 cells of one level, which is much faster than S2's general
 * algorithm. Returns undefined unless the circle lies on a single face of S2's cube.
 */
function blockAround(centre: Vector, radius: number): bigint[] | undefined {
  if (radius > 0.1) return undefined;
  return blockOnFace(centre, (axis, other) => {
    const depth = Math.abs(centre[axis]!);
    const middle = Math.atan2(centre[other]!, depth);
    const half = Math.asin(Math.sin(radius) / Math.hypot(centre[other]!, depth));
    return { from: toGrid(Math.tan(middle - half)), to: toGrid(Math.tan(middle + half)) };
  });
}

const boxVerticesMax = 1000;

/** Covers the bounding box of a small polygon that fills much of it. On a face of the cube, its edges are straight. */
function blockOver({ type, polygons, centroid }: GeoShape): bigint[] | undefined {
  if (type !== 'Polygon' || polygons.length !== 1) return undefined;
  const { vertices, area } = polygons[0]!.outer;
  if (vertices.length > boxVerticesMax) return undefined;
  const radius = Math.max(...vertices.map((vertex) => angle(centroid, vertex)));
  if (radius > 0.1 || area > 1 || area < radius ** 2 / 2) return undefined;
  return blockOnFace(centroid, (axis, other) => {
    const places = vertices.map((vertex) => toGrid(vertex[other]! / Math.abs(vertex[axis]!)));
    return { from: Math.min(...places) - 10 * tolerance, to: Math.max(...places) + 10 * tolerance };
  });
}

/** @param extent The range on the grid of the face across `axis`, in the direction of `other`. */
function blockOnFace(
  centre: Vector,
  extent: (axis: number, other: number) => NumberRange,
): bigint[] | undefined {
  const sizes = centre.map(Math.abs);
  const axis = sizes.indexOf(Math.max(...sizes));
  const s = extent(axis, (axis + 1) % 3);
  const t = extent(axis, (axis + 2) % 3);
  if (Math.min(s.from, t.from) <= 0 || Math.max(s.to, t.to) >= 1) return undefined;
  const width = Math.max(s.to - s.from, t.to - t.from);
  if (!(width > 0)) return undefined;
  const level = Math.min(levelMax, Math.floor(Math.log2(3 / width)));
  const count = 2 ** level;
  const cells: bigint[] = [];
  const point: [number, number, number] = [0, 0, 0];
  point[axis] = Math.sign(centre[axis]!);
  for (let i = Math.floor(s.from * count); i <= s.to * count; i++) {
    for (let j = Math.floor(t.from * count); j <= t.to * count; j++) {
      point[(axis + 1) % 3] = fromGrid((i + 0.5) / count);
      point[(axis + 2) % 3] = fromGrid((j + 0.5) / count);
      cells.push(s2.cellid.parent(cellOf(point), level));
    }
  }
  return cells;
}

/** S2's quadratic projection, from -1…1 on a face of the cube to 0…1 on its grid. */
function toGrid(u: number): number {
  return 0.5 + (Math.sign(u) * (Math.sqrt(1 + 3 * Math.abs(u)) - 1)) / 2;
}

function fromGrid(s: number): number {
  return (Math.sign(s - 0.5) * ((2 * Math.abs(s - 0.5) + 1) ** 2 - 1)) / 3;
}

/**
 * Returns the index key ranges, in ascending order, that must be scanned to find everything within a
 * given distance of a shape.
 */
export function* rangesTouching(
  shape: GeoShape,
  metres: number,
  meter: Meter,
): Steps<NumberRange[]> {
  const block = metres > 0 ? undefined : blockOver(shape);
  const cells =
    block ?? (yield* coverOf(shape, Math.max(0, metres) / earthRadius, regionCells, meter));
  const ancestors = new Set<number>();
  for (const cell of cells) {
    for (let level = s2.cellid.level(cell) - 1; level >= 0; level--) {
      const number = numberOf(s2.cellid.parent(cell, level));
      if (ancestors.has(number)) break;
      ancestors.add(number);
    }
  }
  meter.work(100 * ancestors.size);
  const points = cells.map(rangeOf);
  const shapes = points.map(({ from, to }) => ({ from: -to, to: -from }));
  const larger = [...ancestors].map((number) => ({ from: -number, to: -number }));
  return joined([...points, ...shapes, ...larger]);
}

/** A cell given by its grid coordinates on a cube face. It is cheaper to split than an S2 cell. */
interface GridCell {
  readonly face: number;
  readonly level: number;
  readonly i: number;
  readonly j: number;
}

const corners = [0, 1, 2, 3].map((n) => [n >> 1, n & 1] as const);

function pointIn({ face, level, i, j }: GridCell, across: number, up: number): Vector {
  const side = 1 << level;
  return normalized(faces[face]!(fromGrid((i + across) / side), fromGrid((j + up) / side)))!;
}

/**
 * Returns grid cells that together cover a shape and everything within the angle `margin` of it. It
 * starts with the six faces of S2's cube, and repeatedly splits the largest cell to get a tighter fit.
 * It stops at the limit on the number of cells, or after `coverUnitsMax` units of work.
 */
function* coverOf(
  shape: GeoShape,
  margin: number,
  cellsMax: number,
  given: Meter,
): Steps<bigint[]> {
  if (shape.type === 'Point' && margin === 0) return [cellOf(shape.centroid)];
  let unitsLeft = coverUnitsMax;
  const meter: Meter = {
    charge: (bytes) => given.charge(bytes),
    work(units) {
      unitsLeft -= units;
      return given.work(units);
    },
  };
  function* touched(cells: readonly GridCell[]): Steps<GridCell[]> {
    const found: GridCell[] = [];
    for (const cell of cells) {
      const centre = pointIn(cell, 0.5, 0.5);
      const radius = Math.max(...corners.map(([x, y]) => angle(centre, pointIn(cell, x, y))));
      const reach = radius + margin + 10 * tolerance;
      meter.work(40);
      const gap = yield* narrowestGap(shape.outline, treeOfPoint(centre), meter, reach);
      if (gap !== undefined || isInside(shape, centre, meter)) found.push(cell);
    }
    return found;
  }
  const open = yield* touched(faces.map((_, face) => ({ face, level: 0, i: 0, j: 0 })));
  const done: GridCell[] = [];
  for (let cell = open.shift(); cell !== undefined; cell = open.shift()) {
    const { face, level, i, j } = cell;
    const quarters = corners.map(([x, y]) => ({
      face,
      level: level + 1,
      i: 2 * i + x,
      j: 2 * j + y,
    }));
    const parts = level < levelMax && unitsLeft > 0 ? yield* touched(quarters) : undefined;
    if (parts !== undefined && done.length + open.length + parts.length <= cellsMax)
      open.push(...parts);
    else done.push(cell);
  }
  return done.map((cell) => s2.cellid.parent(cellOf(pointIn(cell, 0.5, 0.5)), cell.level));
}

function rangeOf(cell: bigint): NumberRange {
  return { from: numberOf(s2.cellid.rangeMin(cell)), to: numberOf(s2.cellid.rangeMax(cell)) };
}

/** Sorts the ranges and merges adjacent ones. */
function joined(ranges: readonly NumberRange[]): NumberRange[] {
  const out: NumberRange[] = [];
  for (const range of [...ranges].sort((a, b) => a.from - b.from)) {
    const last = out.at(-1);
    if (last === undefined || range.from > last.to + 1) out.push(range);
    else if (range.to > last.to) out[out.length - 1] = { from: last.from, to: range.to };
  }
  return out;
}
