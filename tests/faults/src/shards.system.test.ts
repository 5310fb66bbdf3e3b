import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { allFaults } from './faults/all.ts';
import { runKind } from './run-kind.ts';

test.each(['kill-leader', 'partition-leader'])(
  'three nodes with eight shards lose nothing and show no half transaction: %s',
  async (name) => {
    const kind = allFaults.find((each) => each.name === name)!;
    const folder = mkdtempSync(join(tmpdir(), 'themis-faults-'));
    const lines = [`histories and logs are in ${folder}`];
    const print = (line: string): void => void lines.push(line);
    const violations = await runKind({
      kind,
      folder,
      print,
      nodes: 3,
      shards: 8,
      rounds: 1,
      seed: 1,
      clients: 2,
    });
    expect(violations, lines.join('\n')).toBe(0);
    rmSync(folder, { recursive: true });
  },
);
