import type { Locality } from './locality.ts';

/** The addresses and locality of a node. */
export interface NodeAddress extends Locality {
  readonly id: number;
  /** `host:port`, used by other nodes. */
  readonly address: string;
  /** The URL that clients use. */
  readonly url: string;
}
