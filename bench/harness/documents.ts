import { makeDocument } from '@themisdb/testing/bulk-rows';
import { createWriteStream } from 'node:fs';
import { once } from 'node:events';

export async function writeJsonl(path: string, rows: number): Promise<void> {
  const out = createWriteStream(path);
  for (let i = 0; i < rows;) {
    const lines: string[] = [];
    for (const end = Math.min(rows, i + 2_000); i < end; i++)
      lines.push(JSON.stringify(makeDocument(i)));
    if (!out.write(lines.join('\n') + '\n')) await once(out, 'drain');
  }
  out.end();
  await once(out, 'finish');
}
