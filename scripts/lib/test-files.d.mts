export const alsoTestedIn: Readonly<Record<string, readonly string[]>>;
export const quickFiles: readonly string[];
export function testsIn(...places: string[]): string[];
export function testsOf(folder: string): string[];
