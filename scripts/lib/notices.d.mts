export const noticesFile: string;
export function noticesOf(modulePaths: Iterable<string>): string;
