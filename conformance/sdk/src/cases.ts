import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Value, ValueObject } from '@themisdb/base';
import { parseJson } from '@themisdb/protocol';
import type { ScriptedResponse } from './script.ts';

/** One call of the client. `do` names it; the other members are its arguments. See README.md. */
export interface Step {
  readonly do: string;
  /** The expected result. If omitted, any result other than an error passes. */
  readonly want?: Value;
  readonly [argument: string]: Value | undefined;
}

/** A case as written in its JSON file. */
interface CaseSource {
  readonly name: string;
  /** Which server the client talks to. Default: a real one. */
  readonly server?:
    | 'scripted'
    | 'two scripted'
    | 'self-signed'
    | 'unreachable'
    | 'not http'
    | 'lossy'
    | 'cluster'
    | 'sharded'
    | 'secured';
  /** Whether the client is given the wrong URL scheme: `https` instead of `http`, or the reverse. */
  readonly wrong_scheme?: boolean;
  /** A suffix that is appended to each address given to the client. */
  readonly address_suffix?: string;
  /** Kills the leader of the cluster when the attribute `n` of `things/counter` has this value. */
  readonly leader_dies_at?: number;
  /** The responses that the scripted server sends, in order. */
  readonly responses?: readonly ScriptedResponse[];
  /**
   * The responses to `/v1/shard-map`, which clients fetch in the background. These requests are not
   * included in `seen`.
   */
  readonly maps?: readonly ScriptedResponse[];
  /** Whether the scripted server declines the upgrade to the frame protocol, as a proxy might. */
  readonly refuses_frames?: boolean;
  /** Whether the client is given an operator key, in a case with a scripted server. */
  readonly signs?: boolean;
  /** The requests that the scripted server must have seen. */
  readonly seen?: readonly ValueObject[];
  /** Client options. `as` selects the identity to use on the secured server. */
  readonly client?: ValueObject;
  readonly steps: readonly Step[];
  /** Languages that cannot express the case, each with the reason. */
  readonly not_in?: Readonly<Record<string, string>>;
}

export interface Case extends CaseSource {
  /** The file name followed by the case name. */
  readonly id: string;
  /** A namespace of its own, so that no case sees the data of another. */
  readonly namespace: string;
}

const folder = fileURLToPath(new URL('../cases', import.meta.url));

export function readCases(): Case[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith('.json'))
    .sort()
    .flatMap((name) => {
      const file = basename(name, '.json');
      const sources = parseJson(readFileSync(join(folder, name))) as unknown as CaseSource[];
      return sources.map((source, index) => ({
        ...source,
        id: `${file}: ${source.name}`,
        namespace: `${file}_${index + 1}`,
      }));
    });
}
