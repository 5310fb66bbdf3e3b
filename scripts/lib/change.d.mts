export function changedPaths(folder: string, base?: string): string[] | undefined;
