import { InvalidArgumentError } from 'commander';

export function regionList(text: string): readonly string[] {
  const names = text.split(',').map((name) => name.trim());
  if (!names.includes('') && new Set(names).size === names.length) return names;
  throw new InvalidArgumentError('Give distinct names separated by commas, such as eu,us.');
}
