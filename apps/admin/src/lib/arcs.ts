/** A range of ring tokens, each written as 16 hexadecimal digits. `last` is inclusive. */
export interface TokenRange {
  readonly first: string;
  readonly last: string;
}

/** A section of the ring, as fractions of a turn from the top (0 to 1). */
export type Span = readonly [start: number, end: number];

export function spanOf({ first, last }: TokenRange): Span {
  return [parseInt(first, 16) / 2 ** 64, parseInt(last, 16) / 2 ** 64];
}

/** Returns the fraction of the token ring that the ranges cover. */
export function shareOf(ranges: readonly TokenRange[]): number {
  return ranges.map(spanOf).reduce((sum, [start, end]) => sum + end - start, 0);
}

export function pointAt(turn: number, radius: number): { readonly x: number; readonly y: number } {
  const angle = 2 * Math.PI * turn;
  return { x: radius * Math.sin(angle), y: -radius * Math.cos(angle) };
}

/**
 * Returns the SVG path of an arc around the origin. It is drawn in two halves, because a single SVG arc
 * cannot be a full circle.
 */
export function arcPath([start, end]: Span, radius: number, gap = 0): string {
  const inset = Math.min(gap, (end - start) / 4);
  const stops = [start + inset, (start + end) / 2, end - inset].map((turn) => place(turn, radius));
  return `M${stops.join(`A${radius} ${radius} 0 0 1 `)}`;
}

/** An SVG path from one place on the ring to another, bent towards the middle. */
export function chordPath(from: number, to: number, radius: number): string {
  return `M${place(from, radius)}Q0 0 ${place(to, radius)}`;
}

function place(turn: number, radius: number): string {
  const { x, y } = pointAt(turn, radius);
  return `${x.toFixed(2)} ${y.toFixed(2)}`;
}

export function rangeText({ first, last }: TokenRange): string {
  return `${first.slice(0, 4)}…–${last.slice(0, 4)}…`;
}
