export interface Plan {
  /** The test files of each step. */
  readonly files: Readonly<Record<string, readonly string[]>>;
  readonly checks: readonly string[];
}

export const core: readonly string[];
export const rules: readonly { path: string; tests?: readonly string[] }[];
export function planFor(changed?: readonly string[]): Plan;
