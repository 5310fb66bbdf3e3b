import { basename } from 'node:path';
import type { Flip } from './flip.ts';

/** How the server detected a bit flip. */
export type Evidence =
  /** It refused to start, and named the file and an offset at or before the flip. */
  | 'refused'
  /** It refused to start without naming the location. Set by the code that tried to start it. */
  | 'refused-unnamed'
  /** It truncated the damaged end of the WAL as a torn tail. */
  | 'cut'
  /** It reported a checksum mismatch in that file, at startup or on a read. */
  | 'checksum';

/**
 * Searches a server's log, from the time of the flip, for evidence that it detected this particular
 * flip.
 */
export function findEvidence(
  log: string,
  flip: Pick<Flip, 'path' | 'offset'>,
): Evidence | undefined {
  for (const line of log.split('\n')) {
    const found = evidenceIn(line, flip);
    if (found !== undefined) return found;
    // After a rebuild, log lines refer to new files with the same names.
    if (saysItRebuilds(line)) return undefined;
  }
  return undefined;
}

/**
 * Whether the log says that the server discards its state and fetches it from a peer, now or at the next
 * start.
 */
export function saysItRebuilds(log: string): boolean {
  return log.includes('its state is fetched from a peer') || log.includes('"willRebuild":true');
}

function evidenceIn(
  line: string,
  { path, offset }: Pick<Flip, 'path' | 'offset'>,
): Evidence | undefined {
  const name = basename(path);
  if (line.includes('LOG_CORRUPT')) {
    const said = /(\S+): [^:]* at offset (\d+)/.exec(line);
    const isNamed = said !== null && basename(said[1]!) === name && Number(said[2]) <= offset;
    return isNamed ? 'refused' : undefined;
  }
  if (line.includes('cut an incomplete batch off')) {
    const cut = JSON.parse(line) as { file: string; offset: number; tornBytes: number };
    const isInside = offset >= cut.offset && offset < cut.offset + cut.tornBytes;
    return basename(cut.file) === name && isInside ? 'cut' : undefined;
  }
  const isDamage = /corrupt|mismatch|bad (block|table|entry|magic)|too short|truncated/i.test(line);
  return isDamage && namesBlock(line, name, offset) ? 'checksum' : undefined;
}

/**
 * RocksDB's errors name the table file and usually the block. Each block is followed by a five-byte
 * trailer with its checksum.
 */
function namesBlock(line: string, name: string, offset: number): boolean {
  const at = line.indexOf(`/state/${name}`);
  if (at < 0) return false;
  const block = /^ offset (\d+) size (\d+)/.exec(line.slice(at + `/state/${name}`.length));
  if (block === null) return true;
  const start = Number(block[1]);
  return offset >= start && offset < start + Number(block[2]) + blockTrailerBytes;
}

const blockTrailerBytes = 5;
