import { existsSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { findEvidence, saysItRebuilds, type Evidence } from './evidence.ts';
import { isFlipPresent, revertFlip, type Flip } from './flip.ts';
import { scanState } from './whole-state.ts';

/** How a damaged node was repaired. */
export type Repair =
  /** It was replaced by a new, empty node. */
  | 'replaced'
  /** It discarded its state and fetched a snapshot from a peer. */
  | 'fetched'
  /** The leader resent the entries that it had truncated. */
  | 'sent-again'
  /** The harness restored the bit, because there was no other copy to repair from. */
  | 'turned-back';

/** One bit flip and its outcome. */
export interface Damage {
  readonly flip: Flip;
  /** The process's log file, and its length at the time of the bit flip. */
  readonly logPath: string;
  readonly logFrom: number;
  evidence: Evidence | undefined;
  repair: Repair | undefined;
  /** The flip is detectable, but no server has read the affected record. */
  isDormant: boolean;
}

/** Tracks all bit flips of a run, using the servers' logs and the harness's own repairs. */
export class DamageLedger {
  readonly #all: Damage[] = [];

  add(flip: Flip, logPath: string): Damage {
    const logFrom = statSync(logPath).size;
    const damage = {
      flip,
      logPath,
      logFrom,
      evidence: undefined,
      repair: undefined,
      isDormant: false,
    };
    this.#all.push(damage);
    return damage;
  }

  /** Whether the server with this log file still has an undetected flip. */
  isLatentAt(logPath: string): boolean {
    return this.#unnoticed().some((damage) => {
      return damage.logPath === logPath && isFlipPresent(damage.flip);
    });
  }

  /**
   * Records which flips have since been detected and repaired automatically. Call it when all nodes are
   * ready. A flip may be detected much later, by a read or a restart.
   */
  look(): void {
    for (const damage of this.#all) {
      damage.evidence ??= findEvidence(logOf(damage), damage.flip);
      if (damage.evidence === 'cut') damage.repair ??= 'sent-again';
      if (damage.evidence === 'checksum' && isStateFetched(damage)) damage.repair ??= 'fetched';
    }
  }

  /**
   * After the servers have stopped, finds the undetected flips that lie in unread records. Each one
   * found is restored, so that the scan can reach the next.
   */
  async scan(): Promise<void> {
    for (const folder of new Set(this.#unnoticed().map(({ flip }) => dirname(flip.path)))) {
      if (basename(folder) === 'state') await this.#scanState(folder);
    }
  }

  /**
   * Returns a one-line summary, or undefined if nothing was damaged. `isWell` means that all checks
   * passed.
   */
  summary({ isWell }: { readonly isWell: boolean }): string | undefined {
    if (this.#all.length === 0) return undefined;
    const detected = this.#all.filter(({ evidence }) => evidence !== undefined);
    const repaired = detected.filter(
      ({ repair }) => repair !== undefined && repair !== 'turned-back',
    );
    return [
      `damage: ${this.#all.length} ${this.#all.length === 1 ? 'bit' : 'bits'} flipped`,
      counted(
        `${detected.length} detected`,
        evidenceWords,
        detected.map(({ evidence }) => evidence!),
      ),
      counted(
        `${repaired.length} repaired`,
        repairWords,
        repaired.map(({ repair }) => repair!),
      ),
      ...leftOver(detected),
      ...unnoticed(this.#unnoticed(), isWell),
    ].join(', ');
  }

  #unnoticed(): Damage[] {
    return this.#all.filter(({ evidence }) => evidence === undefined);
  }

  async #scanState(folder: string): Promise<void> {
    for (;;) {
      const message = (await scanState(folder)) ?? '';
      const found = this.#unnoticed().find(
        ({ flip, isDormant }) => !isDormant && findEvidence(message, flip) !== undefined,
      );
      if (found === undefined) return;
      found.isDormant = true;
      revertFlip(found.flip);
    }
  }
}

/** Returns the server's log since the flip, across restarts. */
export function logOf({ logPath, logFrom }: Pick<Damage, 'logPath' | 'logFrom'>): string {
  return readFileSync(logPath).subarray(logFrom).toString();
}

/**
 * Whether the node has replaced its damaged state with a copy from a peer. The marker file is removed
 * only then.
 */
function isStateFetched(damage: Damage): boolean {
  const mark = join(dirname(dirname(damage.flip.path)), 'state.damaged');
  return saysItRebuilds(logOf(damage)) && !existsSync(mark);
}

const evidenceWords: Readonly<Record<Evidence, string>> = {
  refused: 'refused at the start with file and offset',
  'refused-unnamed': 'refused at the start without the place',
  cut: 'cut off the end of the log',
  checksum: 'found by a checksum',
};

const repairWords: Readonly<Record<Repair, string>> = {
  replaced: 'by a new node that took the place',
  fetched: 'by the state of a peer',
  'sent-again': 'by entries sent again',
  'turned-back': 'turned back by the run',
};

/** Summarizes counts by type, as in `8 detected (6 refused …, 2 found …)`. */
function counted<Type extends string>(
  total: string,
  words: Readonly<Record<Type, string>>,
  types: readonly Type[],
): string {
  const parts = (Object.keys(words) as Type[]).flatMap((type) => {
    const count = types.filter((one) => one === type).length;
    return count === 0 ? [] : [`${count} ${words[type]}`];
  });
  return parts.length === 0 ? total : `${total} (${parts.join(', ')})`;
}

function leftOver(detected: readonly Damage[]): string[] {
  const turnedBack = detected.filter(({ repair }) => repair === 'turned-back').length;
  const open = detected.filter(({ repair }) => repair === undefined).length;
  return [
    ...(turnedBack === 0 ? [] : [`${turnedBack} ${repairWords['turned-back']}`]),
    ...(open === 0 ? [] : [`${open} NOT REPAIRED`]),
  ];
}

function unnoticed(rest: readonly Damage[], isWell: boolean): string[] {
  if (rest.length === 0) return [];
  if (!isWell) return [`${rest.length} not noticed by any server; see the violations`];
  const dormant = rest.filter(({ isDormant }) => isDormant).length;
  const gone = rest.filter(({ flip, isDormant }) => !isDormant && !isFlipPresent(flip)).length;
  const unneeded = rest.length - dormant - gone;
  return [
    ...(dormant === 0 ? [] : [`${dormant} in unread records (a scan of all files finds them)`]),
    ...(gone === 0 ? [] : [`${gone} in files that were removed before they were read`]),
    ...(unneeded === 0 ? [] : [`${unneeded} in unused bytes`]),
  ];
}
