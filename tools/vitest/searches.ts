import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Lists the test files whose size depends on the effort, and the searches that have no small size. */
export function searchFiles(root: string, folder = 'packages'): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory())
      return ['dist', 'node_modules'].includes(entry.name) ? [] : searchFiles(root, path);
    const isSearch =
      path.endsWith('.test.ts') &&
      readFileSync(join(root, path), 'utf8').includes("'@themisdb/testing/effort'");
    return isSearch || path.endsWith('.search.test.ts') ? [path] : [];
  });
}

/** Starts the longest searches first, because at the end they would leave the other workers idle. */
export class SeedsFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      moduleId.endsWith('/seeds.test.ts') ? 0 : moduleId.endsWith('.search.test.ts') ? 1 : 2;
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b));
  }
}
