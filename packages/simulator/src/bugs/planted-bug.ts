import { canBeOff, type Settings } from '../config/settings.ts';

/** A deliberate bug, as a patch to the source code. */
export interface PlantedBug {
  readonly name: string;
  readonly edits: readonly Edit[];
  /** Settings fixed for all seeds, for bugs that need a rare combination of faults. */
  readonly fixed?: Partial<Settings>;
  /** The number of seeds that `test:search` runs with these settings. Default 1. */
  readonly seeds?: number;
  /** The test file, relative to `packages`, that must find the bug instead of the simulator's seeds. */
  readonly test?: string;
}

export interface Edit {
  /** A path relative to `packages`. */
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

export const bug = (
  name: string,
  ...edits: readonly (readonly [file: string, find: string, replace: string])[]
): PlantedBug => ({
  name,
  edits: edits.map(([file, find, replace]) => ({ file, find, replace })),
});

/** A bug that a test must find. */
export function foundBy(test: string, ...given: Parameters<typeof bug>): PlantedBug {
  return { ...bug(...given), test };
}

/** Settings for one shard on three nodes, with only the given faults and workloads. */
export function only(settings: Partial<Settings>): Partial<Settings> {
  const off = Object.fromEntries(canBeOff.map((name) => [name, 0]));
  return { ...off, nodes: 3, shards: 1, clients: 4, thinkMs: 100, delayMs: 2, ...settings };
}

/** Returns the source of the file at `path` with those edits that belong to it. */
export function applyEdits(edits: readonly Edit[], path: string, source: string): string {
  let text = source;
  for (const { file, find, replace } of edits) {
    if (!path.endsWith(`/packages/${file}`)) continue;
    const count = text.split(find).length - 1;
    if (count !== 1) throw new Error(`${file} holds ${count} times: ${find}`);
    text = text.replace(find, () => replace);
  }
  return text;
}
