import type { SettingName } from '../config/settings.ts';

/** A deliberate bug, as a patch to the source code of the write path. */
export interface PlantedBug {
  readonly name: string;
  readonly edits: readonly Edit[];
  /** Settings fixed for all seeds, for bugs that need a rare combination of faults. */
  readonly fixed?: Partial<Record<SettingName, number>>;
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
