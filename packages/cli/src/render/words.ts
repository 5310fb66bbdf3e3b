export { plural } from '@themisdb/base';

/** `0.5kB`, `12.3MB`, `4GB`. */
export function byteSize(bytes: number): string {
  const [unit, divisor] = bytes >= 1e9 ? ['GB', 1e9] : bytes >= 1e6 ? ['MB', 1e6] : ['kB', 1e3];
  return `${Number((bytes / divisor).toFixed(1))}${unit}`;
}
