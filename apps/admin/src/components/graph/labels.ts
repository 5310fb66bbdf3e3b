interface Labelled {
  readonly id: string;
  readonly label: string;
  /** The middle of the label's upper edge, in pixels. */
  readonly x: number;
  readonly y: number;
}

const characterPixels = 7.5;
const linePixels = 18;
const labelsMax = 40;
const lengthMax = 28;

/** Leaves out the middle, because similar names often differ at their end. */
export function shortLabel(label: string): string {
  const characters = Array.from(label);
  return characters.length > lengthMax
    ? `${characters.slice(0, lengthMax - 9).join('')}…${characters.slice(-8).join('')}`
    : label;
}

/** Chooses labels that do not overlap. Earlier candidates take precedence. */
export function legibleLabels(candidates: readonly Labelled[]): Set<string> {
  const placed: Labelled[] = [];
  for (const own of candidates) {
    const overlaps = ({ x, y, label }: Labelled): boolean =>
      Math.abs(y - own.y) < linePixels &&
      Math.abs(x - own.x) < (characterPixels * (label.length + own.label.length + 2)) / 2;
    if (!placed.some(overlaps) && placed.push(own) === labelsMax) break;
  }
  return new Set(placed.map(({ id }) => id));
}
