/** A 32-bit float times one of these is exact. */
const powers = Float64Array.from({ length: 13 }, (_, i) => Number(`1e${i}`));

/** The double with the shortest digits that still rounds to the same 32-bit float. */
export function shortestFloat4(value: number): number {
  if (value === 0) return value;
  const size = Math.abs(value);
  // The components of vectors are converted by the million, so the usual range needs no text.
  for (let scale = size < 1 ? 6 : 0; size < 1e6 && scale < powers.length; scale++) {
    const scaled = size * powers[scale]!;
    if (scaled < 1e5) continue;
    const candidate = Math.floor(scaled + 0.5) / powers[scale]!;
    if (Math.fround(candidate) === size) return value < 0 ? -candidate : candidate;
  }
  for (let digits = 6; digits < 9; digits++) {
    const candidate = Number(value.toPrecision(digits));
    if (Math.fround(candidate) === value) return candidate;
  }
  return Number(value.toPrecision(9));
}
